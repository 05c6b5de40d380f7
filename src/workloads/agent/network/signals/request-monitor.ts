import {
  type Clock,
  type HostPort,
  OUTCOME_INTERVAL_MS,
  OutcomeWindow,
  sleepUnlessAborted,
} from "../../../../lib/platform/index.ts";
import { crashOnBug } from "../../../../lib/util/assert.ts";
import { runInBackground } from "../../../../lib/util/async/background.ts";
import type { RequestFailure, RequestSignal } from "../../../../model/workload/index.ts";
import { RevisionCounter } from "./revision-counter.ts";
import { type ProbePlan, RouteProber } from "./route-prober.ts";

/** Bounds a node's report. Upstreams with a rollout or with failures come first. */
const MAX_REPORTED_UPSTREAMS = 100;
const MAX_PROBED_TASKS = 4;

interface Upstream {
  readonly requests: OutcomeWindow<RequestFailure>;
  /** The requests, and the probes that stood in for them. */
  readonly attempts: OutcomeWindow<RequestFailure>;
  readonly revisions: RevisionCounter;
  hasNewRequest: boolean;
  /** Set while the upstream is being probed. */
  probing: AbortController | undefined;
}

/** Counts the outcomes of requests by upstream, which is a service or endpoint as `ID:PORT`. */
export class RequestMonitor implements Disposable {
  readonly #clock: Clock;
  readonly #probe: (task: HostPort) => Promise<string | undefined>;
  readonly #upstreams = new Map<string, Upstream>();
  readonly #probers = new Map<string, RouteProber>();
  #isDisposed = false;

  /** `probe` returns an error message if a task does not accept a connection. */
  constructor(clock: Clock, probe: (task: HostPort) => Promise<string | undefined>) {
    this.#clock = clock;
    this.#probe = probe;
  }

  /** Records a failed request, or a successful one if `cause` is `undefined`. */
  record(key: string, cause: RequestFailure | undefined): void {
    const upstream = this.#getUpstream(key);
    upstream.requests.record(cause);
    upstream.attempts.record(cause);
    upstream.hasNewRequest = true;
  }

  getRevisionCounter(key: string): RevisionCounter {
    return this.#getUpstream(key).revisions;
  }

  /**
   * Fills the pauses between requests with probes until a task accepts a connection, so that one
   * visit to a broken route is enough to report it.
   */
  followUp(key: string, listTasks: () => readonly HostPort[]): void {
    const upstream = this.#upstreams.get(key);
    if (upstream === undefined || upstream.probing !== undefined || this.#isDisposed) return;
    upstream.probing = new AbortController();
    runInBackground(this.#probeWhileIdle(upstream, listTasks, upstream.probing.signal), crashOnBug);
  }

  /** Probes the routes of these upstreams, and of no others. */
  setProbePlans(plans: ReadonlyMap<string, ProbePlan>): void {
    for (const [key, prober] of this.#probers) {
      if (plans.has(key)) continue;
      prober[Symbol.dispose]();
      this.#probers.delete(key);
    }
    for (const [key, plan] of this.#isDisposed ? [] : plans) {
      const prober = this.#probers.get(key) ?? new RouteProber(this.#clock, plan);
      prober.plan = plan;
      this.#probers.set(key, prober);
      this.#getUpstream(key);
    }
  }

  /** Lists the upstreams with probes or recent attempts, and forgets the others. */
  list(): readonly RequestSignal[] {
    const signals: RequestSignal[] = [];
    for (const [upstream, { requests, attempts, revisions, probing }] of this.#upstreams) {
      const probes = this.#probers.get(upstream)?.list();
      const byRevision = revisions.list(probes !== undefined);
      const { cause } = attempts;
      if (attempts.count().total === 0 && !probing && !probes && revisions.isIdle)
        this.#upstreams.delete(upstream);
      else
        signals.push({
          upstream,
          ...requests.count(),
          ...(requests.isActive && { isActive: true }),
          verdict: attempts.judge(),
          ...(cause === "broken" ? { cause: "server-error", isBroken: true } : { cause }),
          ...(byRevision.length > 0 && { revisions: byRevision }),
          ...(probes && { probes }),
        });
    }
    const getRank = ({ probes, verdict }: RequestSignal): number =>
      probes ? 0 : 1 + Number(verdict === "ok");
    return signals
      .sort((a, b) => getRank(a) - getRank(b) || b.failed - a.failed)
      .slice(0, MAX_REPORTED_UPSTREAMS);
  }

  [Symbol.dispose](): void {
    this.#isDisposed = true;
    this.setProbePlans(new Map());
    for (const { probing } of this.#upstreams.values()) probing?.abort();
    this.#upstreams.clear();
  }

  #getUpstream(key: string): Upstream {
    let upstream = this.#upstreams.get(key);
    if (upstream === undefined) {
      upstream = {
        requests: new OutcomeWindow(this.#clock),
        attempts: new OutcomeWindow(this.#clock),
        revisions: new RevisionCounter(this.#clock),
        hasNewRequest: true,
        probing: undefined,
      };
      this.#upstreams.set(key, upstream);
    }
    return upstream;
  }

  async #probeWhileIdle(
    upstream: Upstream,
    listTasks: () => readonly HostPort[],
    signal: AbortSignal,
  ): Promise<void> {
    for (;;) {
      upstream.hasNewRequest = false;
      await sleepUnlessAborted(this.#clock, OUTCOME_INTERVAL_MS, signal);
      if (signal.aborted) break;
      if (upstream.hasNewRequest) continue;
      const errors = await Promise.all(listTasks().slice(0, MAX_PROBED_TASKS).map(this.#probe));
      const isUnreachable = errors.length > 0 && !errors.includes(undefined);
      upstream.attempts.record(isUnreachable ? "unreachable" : undefined);
      if (!isUnreachable && upstream.attempts.judge() === "ok") break;
    }
    upstream.probing = undefined;
  }
}
