import { randomBytes } from "node:crypto";
import type { JsonObject } from "../../lib/util/json.ts";
import type { Terminal } from "../command.ts";
import { isRejection } from "./engine-api.ts";

const KEY_BYTES = 32;

/**
 * Runs requests that give the swarm a new unlock key and then print it. The key is generated here
 * and passed to `run` as fields for the swarm's spec. If the managers crash after they have locked
 * their disks and before the key is printed, this process still knows it and prints it.
 */
export async function withNewUnlockKey(
  terminal: Terminal,
  run: (fields: JsonObject) => Promise<void>,
): Promise<void> {
  const key = `SWMKEY-1-${randomBytes(KEY_BYTES).toString("base64").replace(/=+$/, "")}`;
  try {
    await run({ NewUnlockKey: key });
  } catch (error) {
    if (!isRejection(error))
      terminal.error(
        `The request may have taken effect despite the error below. In that case the new unlock key is ${key}`,
      );
    throw error;
  }
}
