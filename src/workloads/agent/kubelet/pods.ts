import type { Clock } from "../../../lib/platform/index.ts";
import type { NodePod } from "../../../model/index.ts";
import type { TaskRow } from "../../../model/workload/index.ts";

/** While no task changes, the node asks at this interval whether its pods still exist. */
const POD_LIST_MAX_AGE_MS = 30_000;

export interface LocalPod extends NodePod {
  /** The task with its latest status, or `undefined` if it has not reached this node yet. */
  readonly task: TaskRow | undefined;
}

export interface LocalPodListerOptions {
  readonly clock: Pick<Clock, "now">;
  /** Returns all tasks on this node with their latest status. */
  listTasks(): readonly TaskRow[];
  fetchPods(): Promise<readonly NodePod[]>;
}

/**
 * Joins this node's tasks with their Pod objects, whose UIDs only the servers know. It asks the
 * servers again when the tasks change.
 */
export class LocalPodLister {
  readonly #options: LocalPodListerOptions;
  #known: { readonly pods: readonly NodePod[]; readonly states: string; readonly at: number } = {
    pods: [],
    states: "",
    at: Number.NEGATIVE_INFINITY,
  };

  constructor(options: LocalPodListerOptions) {
    this.#options = options;
  }

  /** Rejects if the list is out of date and no server responds. */
  async list(): Promise<readonly LocalPod[]> {
    const { clock, listTasks, fetchPods } = this.#options;
    const candidates = listTasks().filter(({ spec }) => spec.Instance !== undefined);
    const states = candidates.map(({ id, status }) => `${id} ${status.state}`).join();
    const knownIds = new Set(this.#known.pods.map(({ taskId }) => taskId));
    // The leader creates a Pod object after its task, so the last answer may have been too early.
    const isIncomplete = candidates.some(
      ({ id, status, desiredState }) =>
        status.state === "running" && desiredState === "running" && !knownIds.has(id),
    );
    const isOld = clock.now() - this.#known.at > POD_LIST_MAX_AGE_MS;
    if (isIncomplete || isOld || states !== this.#known.states)
      this.#known = { pods: await fetchPods(), states, at: clock.now() };
    const tasks = new Map(listTasks().map((task) => [task.id, task]));
    return this.#known.pods.map((pod) => ({ ...pod, task: tasks.get(pod.taskId) }));
  }
}
