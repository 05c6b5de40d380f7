import type { TreeView } from "../../../lib/util/cow-tree.ts";
import { assignmentLoadMs, assignmentPausePerNodeMs, calmAssignmentLoad, maxAssignmentHistory, maxAssignmentPauseMs } from "../limits.ts";

interface Changes {
  readonly indexes: number[];
  readonly taskIds: string[];
}

/** Which tasks of each node have changed lately, so that a node is told those alone. Each server keeps its own; it is empty after a start and after a restore. */
export class AssignmentHistory {
  readonly #byNode = new Map<string, Changes>();
  readonly #nodes: TreeView<unknown>;
  /** Recent changes on all nodes, as of `#loadAt`. */
  #load = 0;
  #loadAt = 0;

  constructor(nodes: TreeView<unknown>) {
    this.#nodes = nodes;
  }

  /** How long a node should wait between two questions. */
  get pauseMs(): number {
    return Math.round(Math.max(0, Math.min(this.#load - calmAssignmentLoad, this.#nodes.size * assignmentPausePerNodeMs, maxAssignmentPauseMs)));
  }

  /** Takes the time of a command, by its leader's clock. */
  advance(at: number): void {
    this.#load *= Math.exp(-Math.abs(at - this.#loadAt) / assignmentLoadMs);
    this.#loadAt = at;
  }

  add(nodeId: string, taskId: string, index: number): void {
    this.#load += 1;
    const changes = this.#byNode.get(nodeId);
    if (changes === undefined) {
      if (this.#nodes.get(nodeId) !== undefined) this.#byNode.set(nodeId, { indexes: [index], taskIds: [taskId] });
      return;
    }
    if (changes.indexes.length === maxAssignmentHistory) {
      changes.indexes.splice(0, maxAssignmentHistory / 2);
      changes.taskIds.splice(0, maxAssignmentHistory / 2);
    }
    changes.indexes.push(index);
    changes.taskIds.push(taskId);
  }

  forget(nodeId: string): void {
    this.#byNode.delete(nodeId);
  }

  /** Ids of the tasks that have changed after the change at this index. `undefined`: no such change is remembered. */
  after(nodeId: string, index: number): ReadonlySet<string> | undefined {
    const changes = this.#byNode.get(nodeId);
    const at = changes?.indexes.lastIndexOf(index) ?? -1;
    return at === -1 ? undefined : new Set(changes?.taskIds.slice(at + 1));
  }
}
