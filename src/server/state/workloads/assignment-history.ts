import type { TreeView } from "../../../lib/util/collections/cow-tree.ts";
import {
  ASSIGNMENT_POLL_DELAY_PER_NODE_MS,
  ASSIGNMENT_THROTTLE_DECAY_MS,
  ASSIGNMENT_THROTTLE_THRESHOLD,
  MAX_ASSIGNMENT_HISTORY,
  MAX_ASSIGNMENT_POLL_DELAY_MS,
} from "../limits.ts";

interface Changes {
  readonly indexes: number[];
  readonly taskIds: string[];
}

/**
 * Tracks recent task changes per node, so that nodes can receive incremental updates. It is not
 * replicated, and is empty after a restart or restore.
 */
export class AssignmentHistory {
  readonly #byNode = new Map<string, Changes>();
  readonly #nodes: TreeView<unknown>;
  /**
   * An exponentially decaying count of task changes across all nodes, last updated at time
   * `#loadAt`.
   */
  #load = 0;
  #loadAt = 0;

  constructor(nodes: TreeView<unknown>) {
    this.#nodes = nodes;
  }

  /** How long a node should wait between polls. */
  get pauseMs(): number {
    return Math.round(
      Math.max(
        0,
        Math.min(
          this.#load - ASSIGNMENT_THROTTLE_THRESHOLD,
          this.#nodes.size * ASSIGNMENT_POLL_DELAY_PER_NODE_MS,
          MAX_ASSIGNMENT_POLL_DELAY_MS,
        ),
      ),
    );
  }

  /**
   * Applies exponential decay to the load counter up to `at`, a command timestamp from the leader's
   * clock.
   */
  advance(at: number): void {
    this.#load *= Math.exp(-Math.abs(at - this.#loadAt) / ASSIGNMENT_THROTTLE_DECAY_MS);
    this.#loadAt = at;
  }

  add(nodeId: string, taskId: string, index: number): void {
    this.#load += 1;
    const changes = this.#byNode.get(nodeId);
    if (changes === undefined) {
      if (this.#nodes.get(nodeId) !== undefined)
        this.#byNode.set(nodeId, { indexes: [index], taskIds: [taskId] });
      return;
    }
    if (changes.indexes.length === MAX_ASSIGNMENT_HISTORY) {
      changes.indexes.splice(0, MAX_ASSIGNMENT_HISTORY / 2);
      changes.taskIds.splice(0, MAX_ASSIGNMENT_HISTORY / 2);
    }
    changes.indexes.push(index);
    changes.taskIds.push(taskId);
  }

  forget(nodeId: string): void {
    this.#byNode.delete(nodeId);
  }

  /**
   * Returns the IDs of the node's tasks that changed after `index`. Returns `undefined` if the
   * node's history has no entry for `index`.
   */
  changedSince(nodeId: string, index: number): ReadonlySet<string> | undefined {
    const changes = this.#byNode.get(nodeId);
    const at = changes?.indexes.lastIndexOf(index) ?? -1;
    return at === -1 ? undefined : new Set(changes?.taskIds.slice(at + 1));
  }
}
