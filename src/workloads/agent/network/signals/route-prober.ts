import { type Clock, sleepUnlessAborted } from "../../../../lib/platform/index.ts";
import { crashOnBug } from "../../../../lib/util/assert.ts";
import { runInBackground } from "../../../../lib/util/async/background.ts";
import { PROBE_HISTORY, type RouteProbe } from "../../../../model/workload/index.ts";

/** Bounds the results of a trial that outlasts several revisions. The stalest ones are dropped. */
const MAX_RESULTS = 32;
/** A trial can last for hours, and so does an outage of the leader, so later rounds are rarer. */
const QUICK_ROUNDS = 120;
const SLOWDOWN = 5;

export interface ProbeRequest extends Omit<RouteProbe, "statuses"> {
  /** Returns the status, 0 without a response, or `undefined` if the task is being stopped. */
  send(signal: AbortSignal): Promise<number | undefined>;
}

export interface ProbePlan {
  readonly firstDelayMs: number;
  readonly intervalMs: number;
  /** Returns one request for each route and each revision that serves now. */
  listRequests(): readonly ProbeRequest[];
}

/** Requests the routes of one upstream from all its revisions at once, until it is disposed of. */
export class RouteProber implements Disposable {
  plan: ProbePlan;
  readonly #results = new Map<string, RouteProbe>();
  readonly #stop = new AbortController();

  constructor(clock: Clock, plan: ProbePlan) {
    this.plan = plan;
    runInBackground(this.#run(clock, this.#stop.signal), crashOnBug);
  }

  list(): readonly RouteProbe[] {
    return [...this.#results.values()];
  }

  [Symbol.dispose](): void {
    this.#stop.abort();
  }

  async #run(clock: Clock, signal: AbortSignal): Promise<void> {
    if (this.plan.firstDelayMs > 0) await sleepUnlessAborted(clock, this.plan.firstDelayMs, signal);
    for (let round = 0; !signal.aborted; round++) {
      const requests = this.plan.listRequests();
      const statuses = await Promise.all(requests.map((request) => request.send(signal)));
      for (const [at, request] of requests.entries()) this.#record(request, statuses[at]);
      const factor = round < QUICK_ROUNDS ? 1 : SLOWDOWN;
      await sleepUnlessAborted(clock, factor * this.plan.intervalMs, signal);
    }
  }

  #record({ revision, target }: ProbeRequest, status: number | undefined): void {
    if (status === undefined) return;
    const key = `${revision} ${target}`;
    const statuses = [status, ...(this.#results.get(key)?.statuses ?? [])].slice(0, PROBE_HISTORY);
    this.#results.delete(key);
    this.#results.set(key, { revision, target, statuses });
    for (const stale of [...this.#results.keys()].slice(0, -MAX_RESULTS))
      this.#results.delete(stale);
  }
}
