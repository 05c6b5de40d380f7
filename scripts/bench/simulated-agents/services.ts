import type { ServiceSpec } from "../../../src/model/workload/index.ts";

/** Task density of the 2016 community scale test of Docker Swarm: 96,287 tasks on 2,384 nodes. */
export const TASKS_PER_NODE = 96_287 / 2_384;
/** Replicas per service. The last service has fewer. */
export const REPLICAS = 1_003;
const MEMORY_BYTES = 16 * 2 ** 20;

/**
 * Builds a service spec. Every third service has a constraint that excludes a third of the nodes.
 */
export function buildBenchService(
  at: number,
  replicas: number,
): Pick<ServiceSpec, "TaskTemplate" | "Mode"> {
  const Placement = at % 3 === 0 ? { Constraints: ["engine.labels.zone!=c"] } : {};
  const TaskTemplate = {
    ForceUpdate: 0,
    ContainerSpec: { Image: "app:1" },
    Resources: { Reservations: { MemoryBytes: MEMORY_BYTES } },
    Placement,
  };
  return { TaskTemplate, Mode: { Replicated: { Replicas: replicas } } };
}
