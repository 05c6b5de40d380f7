import { Timer } from "../../lib/platform/dial/index.ts";
import type { AgentList } from "./agent-list.ts";
import { isTransient, TransportError } from "./errors.ts";
import { DEFAULT_RESTART_WAIT_MS, RESTART_RETRY_DELAY_MS } from "./limits.ts";
import { sleepUnlessAborted } from "./sleep.ts";

interface ReadRequest<T> {
  readonly timeoutMs: number | undefined;
  readonly waitsForRestart: boolean;
  readonly signal: AbortSignal | undefined;
  readonly isClosed: () => boolean;
  /** Makes one attempt, which the signal cancels at the end of the wait. */
  readonly read: (deadline?: AbortSignal) => Promise<T>;
}

/**
 * Runs a read that a write depends on. It waits for an agent's restart under the same conditions as
 * `IdempotentWrite`, and rejects with the first failure if the agent does not return in time.
 */
export async function readBeforeWrite<T>(agents: AgentList, request: ReadRequest<T>): Promise<T> {
  const { timeoutMs, signal, isClosed, read } = request;
  const deadline = new AbortController();
  const startTimer = (ms: number): Timer => new Timer(ms, () => deadline.abort());
  using timeout = timeoutMs ? startTimer(timeoutMs) : undefined;
  try {
    return await read();
  } catch (failure) {
    const waits = request.waitsForRestart && agents.isRestartExpected;
    if (!waits || !(failure instanceof TransportError) || deadline.signal.aborted) throw failure;
    using _wait = timeout === undefined ? startTimer(DEFAULT_RESTART_WAIT_MS) : undefined;
    while (!deadline.signal.aborted) {
      await sleepUnlessAborted(RESTART_RETRY_DELAY_MS, signal);
      if (signal?.aborted || isClosed()) throw failure;
      try {
        return await read(deadline.signal);
      } catch (error) {
        if (!isTransient(error)) throw error;
      }
    }
    agents.isRestartExpected = false;
    throw failure;
  }
}
