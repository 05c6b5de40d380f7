import { type Clock, sleepUnlessAborted } from "../../../../lib/platform/index.ts";
import type { HealthCheckView } from "../../../../model/workload/index.ts";
import { HEALTH_START_INTERVAL_MS } from "../limits.ts";

export interface ProcessHealthCheckerOptions {
  readonly clock: Clock;
  readonly check: HealthCheckView;
  /** Runs the check once. Returns the failure reason, or `undefined` if healthy. */
  probe(timeoutMs: number, signal: AbortSignal): Promise<string | undefined>;
}

/** Runs a process's health check periodically. */
export class ProcessHealthChecker {
  readonly #options: ProcessHealthCheckerOptions;

  constructor(options: ProcessHealthCheckerOptions) {
    this.#options = options;
  }

  /**
   * Waits for the first successful check. Resolves to `undefined` on success or abort, and to the
   * failure reason once the start period and retries have elapsed. Polls faster than the configured
   * interval, because startup is blocked on it. With `onFailure`, reports the failure once and
   * keeps waiting.
   */
  async waitUntilHealthy(
    signal: AbortSignal,
    onFailure?: (failure: string) => void,
  ): Promise<string | undefined> {
    const { clock, check } = this.#options;
    let end = clock.now() + check.startPeriodMs + check.retries * check.intervalMs;
    for (;;) {
      const failure = await this.#options.probe(check.timeoutMs, signal);
      if (failure === undefined || signal.aborted) return undefined;
      if (clock.now() >= end) {
        if (onFailure === undefined) return failure;
        onFailure(failure);
        end = Number.POSITIVE_INFINITY;
      }
      await sleepUnlessAborted(clock, Math.min(check.intervalMs, HEALTH_START_INTERVAL_MS), signal);
    }
  }

  /**
   * Resolves to the failure reason after `retries` consecutive failures, or to `undefined` on
   * abort.
   */
  async waitUntilUnhealthy(signal: AbortSignal): Promise<string | undefined> {
    const { clock, check } = this.#options;
    for (let failures = 0; !signal.aborted; ) {
      await sleepUnlessAborted(clock, check.intervalMs, signal);
      const failure = signal.aborted
        ? undefined
        : await this.#options.probe(check.timeoutMs, signal);
      failures = failure === undefined ? 0 : failures + 1;
      if (failures >= check.retries && !signal.aborted) return failure;
    }
    return undefined;
  }
}
