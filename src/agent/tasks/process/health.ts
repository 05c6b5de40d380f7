import { type Clock, sleepUnlessAborted } from "../../../lib/platform/index.ts";
import type { Healthcheck } from "../../../model/workload/index.ts";
import {
  HEALTH_INTERVAL_MS,
  HEALTH_RETRIES,
  HEALTH_START_INTERVAL_MS,
  HEALTH_TIMEOUT_MS,
} from "../limits.ts";

/** Returns the command of a Docker `HEALTHCHECK`, or `undefined` if there is none. */
export function getHealthCheckCommand({
  Test: test = [],
}: Healthcheck = {}): readonly string[] | undefined {
  const [kind, ...rest] = test;
  if (kind === undefined || kind === "NONE" || rest.length === 0) return undefined;
  return kind === "CMD-SHELL" ? ["/bin/sh", "-c", rest.join(" ")] : rest;
}

export interface ProcessHealthCheckerOptions {
  readonly clock: Clock;
  readonly check: Healthcheck;
  /** Runs the check once. Returns the failure reason, or `undefined` if healthy. */
  probe(timeoutMs: number, signal: AbortSignal): Promise<string | undefined>;
}

/** Runs a process's health check periodically. */
export class ProcessHealthChecker {
  readonly #options: ProcessHealthCheckerOptions;
  readonly #intervalMs: number;
  readonly #timeoutMs: number;
  readonly #retries: number;

  constructor(options: ProcessHealthCheckerOptions) {
    const { Interval: interval, Timeout: timeout, Retries: retries } = options.check;
    this.#options = options;
    this.#intervalMs = interval ? interval / 1e6 : HEALTH_INTERVAL_MS;
    this.#timeoutMs = timeout ? timeout / 1e6 : HEALTH_TIMEOUT_MS;
    this.#retries = retries || HEALTH_RETRIES;
  }

  /**
   * Waits for the first successful check. Resolves to `undefined` on success or abort, and to the
   * failure reason once the start period and retries have elapsed. Polls faster than the configured
   * interval, because startup is blocked on it.
   */
  async waitUntilHealthy(signal: AbortSignal): Promise<string | undefined> {
    const { clock, check } = this.#options;
    const end = clock.now() + (check.StartPeriod ?? 0) / 1e6 + this.#retries * this.#intervalMs;
    for (;;) {
      const failure = await this.#options.probe(this.#timeoutMs, signal);
      if (failure === undefined || signal.aborted) return undefined;
      if (clock.now() >= end) return failure;
      await sleepUnlessAborted(clock, Math.min(this.#intervalMs, HEALTH_START_INTERVAL_MS), signal);
    }
  }

  /**
   * Resolves to the failure reason after `Retries` consecutive failures, or to `undefined` on
   * abort.
   */
  async waitUntilUnhealthy(signal: AbortSignal): Promise<string | undefined> {
    for (let failures = 0; !signal.aborted; ) {
      await sleepUnlessAborted(this.#options.clock, this.#intervalMs, signal);
      const failure = signal.aborted
        ? undefined
        : await this.#options.probe(this.#timeoutMs, signal);
      failures = failure === undefined ? 0 : failures + 1;
      if (failures >= this.#retries && !signal.aborted) return failure;
    }
    return undefined;
  }
}
