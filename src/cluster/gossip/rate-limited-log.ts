import type { Clock, Logger, LogInput, LogOptions } from "../../lib/platform/index.ts";

/** Maximum log lines of one kind per window. The rest are summarized in one line. */
const LOG_RATE_LIMIT_LINES = 5;
const LOG_RATE_LIMIT_WINDOW_MS = 10_000;

interface WindowState {
  sinceMs: number;
  logged: number;
  suppressed: number;
}

/**
 * Rate-limited logger for warnings that remote input can trigger, so that bad packets cannot flood
 * the log.
 */
export class GossipRateLimitedLog {
  readonly #log: Logger;
  readonly #clock: Clock;
  readonly #kinds = new Map<string, WindowState>();

  constructor(log: Logger, clock: Clock) {
    this.#log = log;
    this.#clock = clock;
  }

  /**
   * Logs a warning unless `kind` has reached its limit. `kind` must be a fixed string, never
   * network input.
   */
  warn<Name extends string>(
    kind: string,
    message: string,
    fields?: LogInput<Name>,
    options?: LogOptions,
  ): void {
    const now = this.#clock.now();
    let state = this.#kinds.get(kind);
    if (state === undefined || now - state.sinceMs >= LOG_RATE_LIMIT_WINDOW_MS) {
      if (state !== undefined && state.suppressed > 0)
        this.#log.warn(
          "Suppressed repeated log messages",
          { kind, times: state.suppressed },
          { isEvidence: false },
        );
      state = { sinceMs: now, logged: 0, suppressed: 0 };
      this.#kinds.set(kind, state);
    }
    if (state.logged < LOG_RATE_LIMIT_LINES) {
      state.logged++;
      this.#log.warn(message, fields, options);
    } else {
      state.suppressed++;
      this.#log.debug(message, fields, { isEvidence: true, ...options, isSuppressed: true });
    }
  }
}
