import { OutcomeWindow, type Platform, VERDICT_SPAN_MS } from "../../lib/platform/index.ts";
import {
  formatServingFault,
  type RequestFault,
  type RequestOutcomes,
  type ServingFault,
  SLOW_OPERATION_MS,
} from "../../model/index.ts";
import { WRITE_OVERDUE_MS } from "../../server/index.ts";

/** Not whole seconds, so that the samples do not fall in step with a periodic throttle. */
const SAMPLE_INTERVAL_MS = 1_500;
/** Far longer than a time slice or a garbage collection. */
const LATE_SAMPLE_MS = 250;

interface ServingMonitorOptions {
  readonly platform: Pick<Platform, "clock" | "log">;
  readonly isOutOfDescriptors: () => boolean;
  /** Returns how long the current write to the Raft log has taken, or 0. */
  readonly getDiskWriteMs: () => number;
  /** Called when a fault begins or ends, and every 30 s while it lasts. */
  readonly report: (fault: ServingFault | undefined) => void;
}

/**
 * Detects that an agent is slow or failing. Request outcomes alone do not show that: Node silently
 * closes connections when it has no file descriptor, and a request's latency is measured only from
 * the moment that the process reads it.
 */
export class ServingMonitor implements RequestOutcomes, Disposable {
  /** One window for each kind of request, so that a frequent kind does not hide one that fails. */
  readonly #requests = new Map<string, OutcomeWindow<RequestFault>>();
  /** Also separate, so that other clients do not hide one that is locked out. */
  readonly #refusals: OutcomeWindow<string>;
  readonly #options: ServingMonitorOptions;
  readonly #descriptors: OutcomeWindow<"exhausted">;
  readonly #disk: OutcomeWindow<"slow">;
  readonly #cpu: OutcomeWindow<"late">;
  #timer: Disposable;
  #reportedKind: ServingFault["kind"] | undefined;
  #reportedAt = 0;

  constructor(options: ServingMonitorOptions) {
    const { clock } = options.platform;
    this.#options = options;
    this.#refusals = new OutcomeWindow(clock);
    this.#descriptors = new OutcomeWindow(clock);
    this.#disk = new OutcomeWindow(clock);
    this.#cpu = new OutcomeWindow(clock);
    this.#timer = this.#scheduleSample();
  }

  record(requestKind: string, fault: RequestFault | undefined): void {
    let outcomes = this.#requests.get(requestKind);
    if (outcomes === undefined) {
      outcomes = new OutcomeWindow(this.#options.platform.clock);
      this.#requests.set(requestKind, outcomes);
    }
    outcomes.record(fault);
  }

  recordRefusal(detail: string): void {
    this.#refusals.record(detail);
  }

  [Symbol.dispose](): void {
    this.#timer[Symbol.dispose]();
  }

  #scheduleSample(): Disposable {
    const { platform, isOutOfDescriptors, getDiskWriteMs } = this.#options;
    const dueAt = platform.clock.now() + SAMPLE_INTERVAL_MS;
    return platform.clock.after(SAMPLE_INTERVAL_MS, () => {
      const isLate = platform.clock.now() - dueAt >= LATE_SAMPLE_MS;
      this.#timer = this.#scheduleSample();
      // Without this, time in which nothing is refused would not count.
      this.#refusals.record(undefined);
      this.#cpu.record(isLate ? "late" : undefined);
      this.#descriptors.record(isOutOfDescriptors() ? "exhausted" : undefined);
      // After a pause of the process, a write may have finished without its callback having run.
      this.#disk.record(!isLate && isSlowWrite(getDiskWriteMs()) ? "slow" : undefined);
      this.#report(this.#findFault());
    });
  }

  /** Returns a known cause in preference to its symptoms. */
  #findFault(): ServingFault | undefined {
    if (this.#descriptors.judge() !== "ok") return { kind: "descriptors" };
    if (this.#disk.judge() !== "ok") return { kind: "disk" };
    if (this.#refusals.judge() !== "ok")
      return { kind: "limit", detail: this.#refusals.cause ?? "" };
    // Some late samples are normal on a busy machine.
    if (this.#cpu.judge() === "failing") return { kind: "cpu" };
    return this.#findRequestFault();
  }

  /** Returns the fault of the kind of request that has the highest share of failures. */
  #findRequestFault(): ServingFault | undefined {
    let worst: Required<ServingFault> | undefined;
    for (const [requestKind, outcomes] of this.#requests) {
      const { cause } = outcomes;
      if (cause === undefined || outcomes.judge() === "ok") continue;
      const { total, failed } = outcomes.countJudged();
      const percent = Math.ceil((100 * failed) / total);
      const detail = cause.detail ? `${requestKind}: ${cause.detail}` : requestKind;
      if (percent > (worst?.percent ?? 0)) worst = { kind: cause.kind, percent, detail };
    }
    return worst;
  }

  #report(fault: ServingFault | undefined): void {
    const { clock, log } = this.#options.platform;
    const wasFaulty = this.#reportedKind !== undefined;
    // Each report is gossiped to all agents, so changes within a fault are rate-limited.
    const isUpdateDue = wasFaulty && clock.now() - this.#reportedAt >= VERDICT_SPAN_MS;
    if (wasFaulty === (fault !== undefined) && !isUpdateDue) return;
    if (fault === undefined) log.logger.info("The agent serves normally again");
    else if (fault.kind !== this.#reportedKind)
      log.logger.warn('The agent is degraded; see "kvorum status"', {
        cause: formatServingFault(fault),
      });
    this.#reportedKind = fault?.kind;
    this.#reportedAt = clock.now();
    this.#options.report(fault);
  }
}

/** Excludes an overdue write, which the server reports as a stalled disk. */
function isSlowWrite(durationMs: number): boolean {
  return durationMs >= SLOW_OPERATION_MS && durationMs < WRITE_OVERDUE_MS;
}
