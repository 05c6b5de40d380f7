import type { ServiceSpec } from "../../../src/model/index.ts";

/**
 * 96,287 tasks on 2,384 nodes: what volunteers brought together in 2016 to see how far Docker Swarm
 * goes.
 */
export const TASKS_PER_NODE = 96_287 / 2_384;
/** Tasks of a service; the last one has fewer. */
export const REPLICAS = 1_003;
const MEMORY_BYTES = 16 * 2 ** 20;

/** What a service asks for. A third of them leaves out a third of the nodes. */
export function serviceOf(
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
