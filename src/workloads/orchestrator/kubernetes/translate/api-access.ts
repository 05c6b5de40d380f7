// What a pod needs to call the Kubernetes API.
import {
  API_ACCESS_VOLUME_NAME,
  API_SERVICE,
  DEFAULT_TOKEN_SECONDS,
  type PodSpec,
  TOKEN_SECONDS,
  type Volume,
  withApiAccess,
} from "../../../../model/kubernetes/index.ts";
import {
  isProcessImage,
  mapTaskContainers,
  type TaskSpec,
  type TaskVolume,
} from "../../../../model/workload/index.ts";
import { ensurePodNetwork } from "../cluster.ts";
import type { ReconcileContext } from "../reconcile-context.ts";

/**
 * The lifetime of a default token, as in Kubernetes. Many programs read the file only once, and the
 * token ends with its pod anyway.
 */
const EXTENDED_TOKEN_SECONDS = 365 * 86_400;
const { address, port } = API_SERVICE;
const VARIABLES = [
  `KUBERNETES_SERVICE_HOST=${address}`,
  `KUBERNETES_SERVICE_PORT=${port}`,
  `KUBERNETES_SERVICE_PORT_HTTPS=${port}`,
  `KUBERNETES_PORT=tcp://${address}:${port}`,
  `KUBERNETES_PORT_${port}_TCP=tcp://${address}:${port}`,
  `KUBERNETES_PORT_${port}_TCP_PROTO=tcp`,
  `KUBERNETES_PORT_${port}_TCP_PORT=${port}`,
  `KUBERNETES_PORT_${port}_TCP_ADDR=${address}`,
];

/** Adds the volume with the default token to a pod's spec. */
export function mountApiAccess(pass: ReconcileContext, spec: PodSpec): PodSpec {
  if (!hasApiAccess(pass, spec)) return spec;
  // A node reaches the Service through the pod network, also for a pod with `hostNetwork`.
  if (spec.hostNetwork === true) ensurePodNetwork(pass);
  return withApiAccess(spec, pass.peek("ServiceAccount", spec.serviceAccountName ?? "default"));
}

/** Adds the address of the API and the tokens of projected volumes to a translated pod. */
export function addApiAccess(pass: ReconcileContext, spec: PodSpec, task: TaskSpec): TaskSpec {
  if (!hasApiAccess(pass, spec)) return task;
  const volumes = new Map(spec.volumes?.map((volume) => [volume.name, volume]));
  return {
    ...mapTaskContainers(task, ({ Env = [], ...container }) => ({
      ...container,
      Env: [...new Set([...Env, ...VARIABLES])],
    })),
    Volumes: (task.Volumes ?? []).map((one) => withTokens(spec, volumes.get(one.Name), one)),
  };
}

/**
 * Reports whether a pod can get a service account token. Plain processes cannot mount one, and the
 * signing key exists only once a server has announced the API.
 */
export function hasApiAccess(
  { view }: Pick<ReconcileContext, "view">,
  { containers }: PodSpec,
): boolean {
  const isProcess = containers.some(({ image }) => isProcessImage(image));
  return !isProcess && view.cluster?.kubernetes?.accountKey !== undefined;
}

function withTokens(spec: PodSpec, volume: Volume | undefined, translated: TaskVolume): TaskVolume {
  const { sources = [], defaultMode = 0o644 } = volume?.projected ?? {};
  // The account may be created, or opt out, after the template has been translated.
  const followsAccount =
    volume?.name === API_ACCESS_VOLUME_NAME && spec.automountServiceAccountToken === undefined;
  const Tokens = sources
    .flatMap(({ serviceAccountToken }) => serviceAccountToken ?? [])
    .map(({ path, audience, expirationSeconds = 3_600 }) => ({
      Path: path,
      Mode: defaultMode,
      Account: spec.serviceAccountName ?? "default",
      LifetimeSeconds:
        expirationSeconds === DEFAULT_TOKEN_SECONDS && !audience
          ? EXTENDED_TOKEN_SECONDS
          : Math.max(TOKEN_SECONDS.min, expirationSeconds),
      ...(audience && { Audience: audience }),
      ...(followsAccount && { UnlessDisabled: true }),
    }));
  return Tokens.length === 0 ? translated : { ...translated, Tokens };
}
