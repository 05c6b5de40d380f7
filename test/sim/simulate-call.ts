import { BugError } from "../../src/lib/util/assert.ts";
import { type ErrorCode, KvorumError } from "../../src/lib/util/errors.ts";
import type { Outcome } from "./checkers/history.ts";
import type { SimProcess } from "./engine/process.ts";
import type { Scheduler } from "./engine/scheduler.ts";

/** Error codes that guarantee that the request had no effect. */
const NO_EFFECT_CODES: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  "not-leader",
  "no-leader",
  "unavailable",
  "bad-request",
  "conflict",
  "not-found",
  "too-large",
  "permission-denied",
]);

export interface SimCallResult<T> {
  readonly outcome: Outcome;
  readonly output: T | undefined;
  readonly error: KvorumError | undefined;
}

export interface SimCall<T> {
  readonly process: SimProcess | undefined;
  /** One-way latency between client and server. */
  readonly latencyMs: number;
  readonly timeoutMs: number;
  /** Runs on the server's event loop. */
  readonly run: () => Promise<T>;
}

/**
 * Simulates a call from a client on the server's host. The connection fails only if the server
 * dies. The returned promise never rejects.
 */
export function simulateCall<T>(scheduler: Scheduler, call: SimCall<T>): Promise<SimCallResult<T>> {
  const { process, latencyMs } = call;
  return new Promise((resolve) => {
    let arrived = false;
    const settle = (outcome: Outcome, output?: T, error?: KvorumError): void =>
      void scheduler.scheduleGlobal(latencyMs, () => resolve({ outcome, output, error }));
    const gone = (): void => settle(arrived ? "unknown" : "failed");
    if (process === undefined || !process.alive) return gone();
    process.onKill(gone);
    scheduler.scheduleGlobal(call.timeoutMs, () =>
      resolve({ outcome: "unknown", output: undefined, error: undefined }),
    );
    process.schedule(latencyMs, "io", () => {
      arrived = true;
      call.run().then(
        (output) => {
          if (process.alive) settle("ok", output);
        },
        (error: unknown) => {
          if (!process.alive) return;
          if (!(error instanceof KvorumError))
            return scheduler.fail(
              error instanceof BugError ? "invariant" : "uncaught error",
              String(error instanceof Error ? error.stack : error),
            );
          settle(NO_EFFECT_CODES.has(error.code) ? "failed" : "unknown", undefined, error);
        },
      );
    });
  });
}
