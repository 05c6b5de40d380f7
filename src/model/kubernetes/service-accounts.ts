import type { ServiceAccount } from "./cluster.ts";
import type { Container, PodSpec, Volume } from "./pod.ts";

/** The Service through which pods reach the Kubernetes API. */
export const API_SERVICE = {
  namespace: "default",
  name: "kubernetes",
  address: "10.96.0.1",
  port: 443,
} as const;
/** The ConfigMap that holds the API's CA certificates in every namespace. */
export const ROOT_CA_CONFIG_MAP = "kube-root-ca.crt";
/** The projected volume with the token that pods get by default. */
export const API_ACCESS_VOLUME_NAME = "kube-api-access-kvorum";
/** The `expirationSeconds` that marks a default token, which lives longer. Kubernetes uses it too. */
export const DEFAULT_TOKEN_SECONDS = 3_607;
/** The limits for the `expirationSeconds` of a token. */
export const TOKEN_SECONDS = { min: 600, max: 2 ** 32 } as const;

const API_ACCESS_PATH = "/var/run/secrets/kubernetes.io/serviceaccount";
const NAMESPACE_FIELD = { apiVersion: "v1", fieldPath: "metadata.namespace" };
const API_ACCESS_VOLUME: Volume = {
  name: API_ACCESS_VOLUME_NAME,
  projected: {
    defaultMode: 0o644,
    sources: [
      { serviceAccountToken: { path: "token", expirationSeconds: DEFAULT_TOKEN_SECONDS } },
      { configMap: { name: ROOT_CA_CONFIG_MAP, items: [{ key: "ca.crt", path: "ca.crt" }] } },
      {
        downwardAPI: {
          items: [{ path: "namespace", fieldRef: NAMESPACE_FIELD }],
        },
      },
    ],
  },
};

/**
 * Mounts the account's token, the CA and the namespace in each container that has no mount at that
 * path, unless the pod or its account opts out. It is idempotent.
 */
export function withApiAccess(spec: PodSpec, account: ServiceAccount | undefined): PodSpec {
  const isWanted = spec.automountServiceAccountToken ?? account?.automountServiceAccountToken;
  if (isWanted === false) return spec;
  const { volumes = [], containers, initContainers } = spec;
  const hasVolume = volumes.some(({ name }) => name === API_ACCESS_VOLUME_NAME);
  return {
    ...spec,
    volumes: hasVolume ? volumes : [...volumes, API_ACCESS_VOLUME],
    containers: containers.map(withApiAccessMount),
    ...(initContainers && { initContainers: initContainers.map(withApiAccessMount) }),
  };
}

function withApiAccessMount(container: Container): Container {
  const { volumeMounts = [] } = container;
  // The engine treats `/run` and `/var/run` as one directory in most images.
  const isTaken = volumeMounts.some(({ mountPath }) =>
    [mountPath, `/var${mountPath}`].some((path) => `${path}/`.startsWith(`${API_ACCESS_PATH}/`)),
  );
  const mount = { name: API_ACCESS_VOLUME_NAME, mountPath: API_ACCESS_PATH, readOnly: true };
  return isTaken ? container : { ...container, volumeMounts: [...volumeMounts, mount] };
}
