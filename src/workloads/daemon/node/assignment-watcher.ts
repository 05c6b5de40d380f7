import { type Clock, sleepUnlessAborted } from "../../../lib/platform/index.ts";
import { raceWithAbortSignal } from "../../../lib/util/async/abort.ts";
import type { ReadResponse, RpcBackend } from "../../../model/index.ts";
import {
  applyAssignmentChanges,
  applyAssignmentDelta,
  getAssignedDependencyIds,
  type NodeAssignments,
  type TaskRow,
} from "../../../model/workload/index.ts";
import { fetchAssignments } from "./node-calls.ts";

export interface AssignmentWatcherOptions {
  readonly backend: RpcBackend;
  readonly clock: Clock;
  readonly nodeId: string;
  /** Cancels the pending query. */
  readonly signal: AbortSignal;
}

/**
 * Watches a node's assignments on behalf of all consumers in the agent. Runs one blocking query at
 * a time and receives only the changes. Any server can respond without forwarding to the leader.
 */
export class AssignmentWatcher {
  readonly #options: AssignmentWatcherOptions;
  #known: ReadResponse<NodeAssignments> | undefined;
  /** The known tasks by ID. */
  #byId = new Map<string, TaskRow>();
  #pendingFetch: Promise<ReadResponse<NodeAssignments>> | undefined;

  constructor(options: AssignmentWatcherOptions) {
    this.#options = options;
  }

  /**
   * Blocks until the index of the node's assignments differs from `index`, then returns all
   * assignments. An `index` of 0 does not block. If nothing changes for a few minutes, returns the
   * unchanged assignments so that consumers can reconcile. Rejects if `signal` or the watcher's
   * signal aborts, or if no server responds.
   */
  async read(index: number, signal: AbortSignal): Promise<ReadResponse<NodeAssignments>> {
    if (this.#known !== undefined && this.#known.meta.index !== index) return this.#known;
    this.#pendingFetch ??= this.#fetch().finally(() => (this.#pendingFetch = undefined));
    return raceWithAbortSignal(this.#pendingFetch, signal);
  }

  async #fetch(): Promise<ReadResponse<NodeAssignments>> {
    const known = this.#known;
    const response =
      known === undefined
        ? await this.#fetchAll()
        : ((await this.#fetchChanges(known)) ?? (await this.#fetchAll()));
    if (response.value.delta === undefined)
      this.#byId = new Map(response.value.tasks.map((task) => [task.id, task]));
    this.#known = response.value.node === undefined ? undefined : response;
    return response;
  }

  #fetchAll(): Promise<ReadResponse<NodeAssignments>> {
    return fetchAssignments(this.#options.backend, { ...this.#options, minIndex: 0 });
  }

  /**
   * Fetches the assignment changes and applies them to the known state. Returns `undefined` if the
   * changes do not match that state, for example because the responding server lags behind the
   * previous server. The caller then reads from the leader.
   */
  async #fetchChanges({
    value: known,
    meta: { index },
  }: ReadResponse<NodeAssignments>): Promise<ReadResponse<NodeAssignments> | undefined> {
    const pauseMs = known.delta?.pauseMs ?? 0;
    if (pauseMs > 0) await sleepUnlessAborted(this.#options.clock, pauseMs, this.#options.signal);
    const { value, meta } = await fetchAssignments(this.#options.backend, {
      ...this.#options,
      minIndex: index,
      held: getAssignedDependencyIds(known),
    });
    if (meta.index < index) return undefined;
    const merged =
      value.delta === undefined
        ? applyAssignmentChanges(known, value)
        : applyAssignmentDelta(known, value, this.#byId);
    return merged && { value: merged, meta };
  }
}
