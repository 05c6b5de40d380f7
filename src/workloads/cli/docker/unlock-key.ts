import { randomBytes } from "node:crypto";
import type { Terminal } from "../../../cli/command.ts";
import { isRequestRejected } from "../../../cli/docker/engine-api.ts";
import type { JsonObject } from "../../../lib/util/json.ts";

const KEY_BYTES = 32;

/**
 * Generates a new unlock key and passes it to `run` as fields for the swarm spec. If `run` fails
 * but the request may have been applied, prints the key. Without the printed key, the user could
 * not unlock a manager that encrypted its disk and then crashed.
 */
export async function withNewUnlockKey(
  terminal: Terminal,
  run: (fields: JsonObject) => Promise<void>,
): Promise<void> {
  const key = `SWMKEY-1-${randomBytes(KEY_BYTES).toString("base64").replace(/=+$/, "")}`;
  try {
    await run({ NewUnlockKey: key });
  } catch (error) {
    if (!isRequestRejected(error))
      terminal.error(
        `The request may have taken effect despite the error below. In that case the new unlock key is ${key}`,
      );
    throw error;
  }
}
