import type { TrafficChanges, TrafficQuestion } from "../../../model/index.ts";

/** The cluster, as the balancing of traffic needs it. */
export interface TrafficPort {
  /** Of this node in the swarm. */
  readonly nodeId: string;
  /** Where tasks are, as soon as it differs from what was `seen`, or after `waitMs`. Rejects when no server can be asked. */
  changes(question: Omit<TrafficQuestion, "nodeId">): Promise<TrafficChanges>;
}

/** Addresses of services, of which each stands for all tasks of one. */
export interface VirtualAddresses {
  /** Whether connections to them arrive. */
  readonly work: boolean;
  /** Resolves when no connection goes to a task that is gone. */
  update(changes: Omit<TrafficChanges, "seen">, nodeId: string): Promise<void>;
}
