import type { Service, ServicePort } from "./networking.ts";
import { listContainers, type Pod } from "./pod.ts";
import { matchesSelector } from "./selectors.ts";

export interface PodPort {
  readonly pod: Pod;
  readonly port: number;
}

/** Returns the ready pods behind a port of a Service, given the pods of its namespace. */
export function listServiceBackends(
  { spec }: Service,
  { targetPort }: ServicePort,
  pods: Iterable<{ readonly object: Pod }>,
): readonly PodPort[] {
  const selector = spec.selector && { matchLabels: spec.selector };
  const backends: PodPort[] = [];
  for (const { object: pod } of pods) {
    if (!isServing(pod) || !matchesSelector(selector, pod.metadata.labels)) continue;
    const port = typeof targetPort === "number" ? targetPort : findDeclaredPort(pod, targetPort);
    if (port !== undefined) backends.push({ pod, port });
  }
  return backends;
}

/** Returns a pod's declared port with a name or number, or its first one if `wanted` is empty. */
export function findDeclaredPort({ spec }: Pod, wanted: string): number | undefined {
  return listContainers(spec)
    .flatMap(({ ports = [] }) => ports)
    .find(({ name, containerPort }) => ["", name, String(containerPort)].includes(wanted))
    ?.containerPort;
}

function isServing({ metadata, status }: Pod): boolean {
  const ready = status?.conditions?.find(({ type }) => type === "Ready");
  return ready?.status === "True" && metadata.deletionTimestamp === undefined;
}
