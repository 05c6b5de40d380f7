import { LruCache } from "../lib/util/collections/lru-cache.ts";
import type { JournalPayload } from "../model/index.ts";
import { TASK_CHECK_NAME } from "../model/workload/index.ts";
import { MAX_ROUTINE_CHECK_FAILURES } from "./limits.ts";
import type { StateStore } from "./state/index.ts";

type CheckEvent = Extract<JournalPayload, { readonly kind: "check" }>;

/** Keeps the start and stop of a task, and the restart of a node, from being logged as failures. */
export class RoutineEventFilter {
  readonly #state: StateStore;
  /** The checks whose failure was omitted, so that their recovery is omitted too. */
  readonly #omitted = new LruCache<string, true>(MAX_ROUTINE_CHECK_FAILURES);

  constructor(state: StateStore) {
    this.#state = state;
  }

  /** Returns the event to record, or `undefined` to omit it. */
  apply(what: JournalPayload): JournalPayload | undefined {
    switch (what.kind) {
      case "check":
        return this.#isRoutine(what) ? undefined : what;
      case "suspicion":
        return this.#isRestarting(what.node) ? undefined : what;
      case "member":
        return what.change === "failed" && this.#isRestarting(what.node)
          ? { ...what, isPlanned: true }
          : what;
      default:
        return what;
    }
  }

  #isRoutine(event: CheckEvent): boolean {
    const key = `${event.node} ${event.check}`;
    const wasOmitted = this.#omitted.get(key) === true;
    this.#omitted.delete(key);
    if (event.status === "passing") return wasOmitted;
    const isRoutine =
      event.name === TASK_CHECK_NAME
        ? this.#isStartingOrStopping(event)
        : event.service === "" && this.#isRestarting(event.node);
    if (isRoutine) this.#omitted.set(key, true, 1);
    return isRoutine;
  }

  #isStartingOrStopping({ check, before }: CheckEvent): boolean {
    const task = this.#state.workloads.view().tasks.get(check.slice("service:".length));
    return before === "" || task?.desiredState === "shutdown" || task?.desiredState === "remove";
  }

  #isRestarting(name: string): boolean {
    for (const [, { agentName, status }] of this.#state.workloads.view().nodes.entries())
      if (agentName === name) return status.state === "unknown" && status.code === "stopped";
    return false;
  }
}
