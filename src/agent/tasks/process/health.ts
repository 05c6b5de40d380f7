import { type Clock, pause } from "../../../lib/platform/index.ts";
import type { Healthcheck } from "../../../model/index.ts";
import { HEALTH_INTERVAL_MS, HEALTH_RETRIES, HEALTH_START_INTERVAL_MS, HEALTH_TIMEOUT_MS } from "../limits.ts";

/** The command of a health check; `undefined`: there is none. Docker docs, HEALTHCHECK. */
export function healthCommand({ Test: test = [] }: Healthcheck = {}): readonly string[] | undefined {
  const [kind, ...rest] = test;
  if (kind === undefined || kind === "NONE" || rest.length === 0) return undefined;
  return kind === "CMD-SHELL" ? ["/bin/sh", "-c", rest.join(" ")] : rest;
}

export interface HealthOptions {
  readonly clock: Clock;
  readonly check: Healthcheck;
  /** Asks once; `undefined`: it is well, otherwise why not. */
  probe(timeoutMs: number, signal: AbortSignal): Promise<string | undefined>;
}

/** Asks a process again and again how it is. */
export class Health {
  readonly #with: HealthOptions;
  readonly #intervalMs: number;
  readonly #timeoutMs: number;
  readonly #retries: number;

  constructor(options: HealthOptions) {
    const { Interval: interval, Timeout: timeout, Retries: retries } = options.check;
    this.#with = options;
    this.#intervalMs = interval ? interval / 1e6 : HEALTH_INTERVAL_MS;
    this.#timeoutMs = timeout ? timeout / 1e6 : HEALTH_TIMEOUT_MS;
    this.#retries = retries || HEALTH_RETRIES;
  }

  /**
   * Resolves with `undefined` when it is well for the first time or the signal is given, and with the reason when it is not within its start period and the time
   * that its retries take. It is asked more often than its interval says, since others wait for it.
   */
  async started(signal: AbortSignal): Promise<string | undefined> {
    const { clock, check } = this.#with;
    const end = clock.now() + (check.StartPeriod ?? 0) / 1e6 + this.#retries * this.#intervalMs;
    for (;;) {
      const why = await this.#with.probe(this.#timeoutMs, signal);
      if (why === undefined || signal.aborted) return undefined;
      if (clock.now() >= end) return why;
      await pause(clock, Math.min(this.#intervalMs, HEALTH_START_INTERVAL_MS), signal);
    }
  }

  /** Resolves with the reason when it has been ill as often in a row as its retries say, and with `undefined` when the signal is given. */
  async ill(signal: AbortSignal): Promise<string | undefined> {
    for (let failures = 0; !signal.aborted; ) {
      await pause(this.#with.clock, this.#intervalMs, signal);
      const why = signal.aborted ? undefined : await this.#with.probe(this.#timeoutMs, signal);
      failures = why === undefined ? 0 : failures + 1;
      if (failures >= this.#retries && !signal.aborted) return why;
    }
    return undefined;
  }
}
