import { listTaskBackendPorts } from "./network/route-label.ts";
import type { TaskRow } from "./rows.ts";

export interface StaleNodesRequest {
  readonly nodeId: string;
  /** IDs of stale nodes. The leader delays its response for a while, until one has caught up. */
  readonly awaited: readonly string[];
}

export interface StaleNodesResponse {
  /** The other nodes whose routes or policies may still name a task that is gone. */
  readonly nodes: readonly { readonly id: string; readonly address: string }[];
  /** The overlay addresses and the task port keys that the store lists for the caller. */
  readonly inUse: readonly string[];
}

/** The fields of a task that determine its task ports and their owner. */
export type TaskWithPorts = Pick<TaskRow, "serviceId" | "ports" | "status">;

/** Returns a key for each task port and its use: `PROTOCOL/PORT/SERVICE_ID/TARGET_PORT`. */
export function listTaskPortKeys(task: TaskWithPorts): readonly string[] {
  return listTaskBackendPorts(task).map(({ Protocol = "tcp", PublishedPort, TargetPort }) =>
    [Protocol, PublishedPort, task.serviceId, TargetPort].join("/"),
  );
}
