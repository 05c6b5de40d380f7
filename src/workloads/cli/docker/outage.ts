import { sleepUnlessAborted } from "../../../api/client/index.ts";
import type { Terminal } from "../../../cli/command.ts";
import { EngineResponseError } from "../../../cli/docker/engine-api.ts";
import { KvorumError } from "../../../lib/util/errors.ts";

/** How long a command that follows a change waits for an election or an agent's restart. */
const OUTAGE_TIMEOUT_MS = 120_000;
const RETRY_INTERVAL_MS = 250;
/** As in Docker, a cluster without a leader responds with 500. */
const OUTAGE_STATUSES = [500, 502, 503, 504];

/**
 * Reads the progress of a change that the cluster has accepted. The change continues during an
 * outage, so this retries for up to `timeoutMs`.
 */
export async function retryDuringOutage<T>(
  terminal: Terminal,
  read: () => Promise<T>,
  timeoutMs: number = OUTAGE_TIMEOUT_MS,
): Promise<T> {
  // Loaded lazily, because most commands never wait.
  const { realClock } = await import("../../../lib/platform/index.ts");
  const deadline = realClock.now() + timeoutMs;
  for (let attempt = 0; ; attempt++) {
    try {
      return await read();
    } catch (error) {
      if (!isOutage(error) || realClock.now() >= deadline) throw error;
      if (attempt === 0) terminal.error(`Waiting for the cluster: ${error.message}`);
      await sleepUnlessAborted(RETRY_INTERVAL_MS);
    }
  }
}

function isOutage(error: unknown): error is Error {
  if (error instanceof EngineResponseError) return OUTAGE_STATUSES.includes(error.status);
  if (!(error instanceof KvorumError)) return false;
  return error.code === "unavailable" || error.code === "timeout";
}
