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

/** Bounds a node's report. Upstreams with failures come first. */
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

  /** Lists the upstreams with recent attempts, and forgets the others. */
  list(): readonly RequestSignal[] {
    const signals: RequestSignal[] = [];
    for (const [upstream, { requests, attempts, revisions, probing }] of this.#upstreams) {
      const byRevision = revisions.list();
      const { cause } = attempts;
      if (attempts.count().total === 0 && probing === undefined && revisions.isIdle)
        this.#upstreams.delete(upstream);
      else
        signals.push({
          upstream,
          ...requests.count(),
          ...(requests.isActive && { isActive: true }),
          verdict: attempts.judge(),
          ...(cause === "broken" ? { cause: "server-error", isBroken: true } : { cause }),
          ...(byRevision.length > 0 && { revisions: byRevision }),
        });
    }
    return signals
      .sort(
        (a, b) => Number(a.verdict === "ok") - Number(b.verdict === "ok") || b.failed - a.failed,
      )
      .slice(0, MAX_REPORTED_UPSTREAMS);
  }

  [Symbol.dispose](): void {
    this.#isDisposed = true;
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
