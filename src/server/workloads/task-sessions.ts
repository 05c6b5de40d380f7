import { SetMap } from "../../lib/util/collections/set-map.ts";
import { findTaskEnd, type TaskEnd } from "../../model/key-access/index.ts";
import type { StateStore } from "../state/index.ts";

/**
 * Tracks the sessions that end with their tasks, and whether those tasks have ended. Leader only.
 *
 * A session with a TTL outlasts a job's task that has completed, because a job may keep a lock on
 * purpose, so that its work is not repeated too soon.
 */
export class TaskSessions {
  readonly #state: Pick<StateStore, "tables">;
  readonly #taskIds = new Map<string, string>();
  readonly #sessionIds = new SetMap<string, string>();
  readonly #withTtl = new Set<string>();
  /** By session ID. An end is remembered because the planner may delete the task right after it. */
  readonly #ends = new Map<string, TaskEnd>();

  constructor(state: Pick<StateStore, "tables">) {
    this.#state = state;
  }

  /**
   * Tracks a session. If its task has already ended, that end counts as unconfirmed, because a
   * restore can mark a task as ended while another one holds its lock.
   */
  add(sessionId: string, taskId: string, hasTtl = false): void {
    // A new leader cannot tell whether a deleted task had completed, so the TTL decides.
    const isDeleted = this.#state.tables.objects.rows.tasks.get(taskId) === undefined;
    if (hasTtl && (isDeleted || this.#isCompletedJob(taskId))) return;
    if (hasTtl) this.#withTtl.add(sessionId);
    if (findTaskEnd(this.#state.tables.objects.rows, taskId) !== undefined)
      this.#ends.set(sessionId, "unconfirmed");
    this.#taskIds.set(sessionId, taskId);
    this.#sessionIds.add(taskId, sessionId);
  }

  delete(sessionId: string): void {
    const taskId = this.#taskIds.get(sessionId);
    if (taskId === undefined) return;
    this.#taskIds.delete(sessionId);
    this.#sessionIds.delete(taskId, sessionId);
    this.#withTtl.delete(sessionId);
    this.#ends.delete(sessionId);
  }

  clear(): void {
    this.#taskIds.clear();
    this.#sessionIds.clear();
    this.#withTtl.clear();
    this.#ends.clear();
  }

  /** Returns the recorded end of a session's task, if any. */
  getEnd(sessionId: string): TaskEnd | undefined {
    return this.#ends.get(sessionId);
  }

  /** Checks whether a task has ended. If so, returns its sessions that no earlier call returned. */
  recordEnd(taskId: string): readonly string[] {
    const end = findTaskEnd(this.#state.tables.objects.rows, taskId);
    if (end === undefined) return [];
    if (this.#isCompletedJob(taskId))
      for (const id of [...this.#sessionIds.get(taskId)])
        if (this.#withTtl.has(id)) this.delete(id);
    const ended = [...this.#sessionIds.get(taskId)].filter((id) => !this.#ends.has(id));
    for (const id of ended) this.#ends.set(id, end);
    return ended;
  }

  #isCompletedJob(taskId: string): boolean {
    const task = this.#state.tables.objects.rows.tasks.get(taskId);
    return task?.jobIteration !== undefined && task.status.state === "complete";
  }
}
