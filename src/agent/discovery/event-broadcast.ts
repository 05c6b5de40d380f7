import { DEFAULT_MAX_EVENT_BYTES, type GossipService } from "../../cluster/gossip/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";

/**
 * Broadcasts an `Event.Fire` event in a LAN pool. Throws an error with code `internal` with
 * Consul's message if the pool rejects it.
 */
export function broadcastUserEvent(
  pool: Pick<GossipService, "fireEvent">,
  name: string,
  payload: Uint8Array,
): void {
  try {
    pool.fireEvent(name, payload);
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    const reason =
      error.code === "bad-request"
        ? formatSizeError(Buffer.byteLength(name) + payload.length)
        : error.message;
    throw new KvorumError(
      "internal",
      `1 error occurred:\n\t* error broadcasting event to segment "": ${reason}\n\n`,
      { cause: error },
    );
  }
}

function formatSizeError(bytes: number): string {
  return bytes > DEFAULT_MAX_EVENT_BYTES
    ? `user event exceeds configured limit of ${DEFAULT_MAX_EVENT_BYTES} bytes before encoding`
    : `encoded user event exceeds configured limit of ${DEFAULT_MAX_EVENT_BYTES} bytes after encoding`;
}
