import { getErrorMessage } from "../../../src/lib/util/errors.ts";
import type { Operation } from "./systems.ts";

export const REQUEST_INTERVAL_MS = 100;
export const SLOW_REQUEST_MS = 500;

export interface Impact {
  /** The time during which the worst operation's requests were slow or failed. */
  readonly slowSeconds: number;
  /** The message of each failed request. */
  readonly failures: readonly string[];
}

/** Sends each operation at a fixed rate while `during` runs, and then waits for the responses. */
export async function observe(
  operations: readonly Operation[],
  during: () => Promise<void>,
): Promise<Impact> {
  const series = operations.map((send) => ({ send, slowMs: 0 }));
  const failures: string[] = [];
  const requests: Promise<void>[] = [];
  let lastSentAt = performance.now();
  const timer = setInterval(() => {
    const sentAt = performance.now();
    // A request stands for the time since the previous one, which is longer if the timer is late.
    const periodMs = sentAt - lastSentAt;
    lastSentAt = sentAt;
    const sent = series.map(async (each) => {
      try {
        await each.send();
        if (performance.now() - sentAt <= SLOW_REQUEST_MS) return;
      } catch (error) {
        failures.push(getErrorMessage(error));
      }
      each.slowMs += periodMs;
    });
    requests.push(...sent);
  }, REQUEST_INTERVAL_MS);
  await during().finally(() => clearInterval(timer));
  await Promise.all(requests);
  return { slowSeconds: Math.max(...series.map(({ slowMs }) => slowMs)) / 1000, failures };
}
