import { getResource } from "../../../../model/index.ts";
import {
  type AnyKubeObject,
  findPodSpec,
  listContainers,
} from "../../../../model/kubernetes/index.ts";
import type { WorkloadStateView } from "../../../../server/state/index.ts";

const ENFORCE_ANNOTATION = "kubernetes.io/enforce-mountable-secrets";

/** Describes a Secret that a pod or template starts to use although its account forbids that. */
export function findUnmountableSecret(
  view: WorkloadStateView,
  object: AnyKubeObject,
  before: AnyKubeObject | undefined,
): string | undefined {
  const stored = new Set(before && listDenials(view, before));
  return listDenials(view, object).find((denial) => !stored.has(denial));
}

function listDenials({ resources }: WorkloadStateView, object: AnyKubeObject): readonly string[] {
  const spec = findPodSpec(object)?.spec;
  if (spec === undefined) return [];
  const { serviceAccountName: owner = "default", volumes = [], imagePullSecrets = [] } = spec;
  const account = getResource(
    resources,
    "ServiceAccount",
    object.metadata.namespace,
    owner,
  )?.object;
  if (!/^(1|t|true)$/i.test(account?.metadata.annotations?.[ENFORCE_ANNOTATION] ?? "")) return [];
  const used = {
    secrets: [
      ...volumes.map(({ secret }) => secret?.secretName),
      ...listContainers(spec).flatMap(({ env = [], envFrom = [] }) => [
        ...env.map(({ valueFrom }) => valueFrom?.secretKeyRef?.name),
        ...envFrom.map(({ secretRef }) => secretRef?.name),
      ]),
    ],
    imagePullSecrets: imagePullSecrets.map(({ name }) => name),
  };
  return (["secrets", "imagePullSecrets"] as const).flatMap((list) => {
    const allowed = new Set(account?.[list]?.map(({ name }) => name));
    return used[list]
      .filter((name) => name !== undefined && !allowed.has(name))
      .map((name) => `service account ${owner} does not list the Secret "${name}" in ${list}`);
  });
}
