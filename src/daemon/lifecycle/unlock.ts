import type { DataEncryption } from "../../cluster/storage/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { EngineRequest, EngineResponse } from "../../model/workload/index.ts";
import { SwarmRequestError } from "./errors.ts";
import { EngineRequestBody } from "./request-body.ts";
import type { SwarmNode } from "./swarm-node.ts";

/**
 * Handles `POST /swarm/unlock`: unlocks a manager's data directory and rejoins its cluster. Throws
 * `SwarmRequestError` with Docker's message.
 */
export async function unlockSwarm(
  node: SwarmNode,
  request: EngineRequest,
): Promise<EngineResponse> {
  const { encryption } = node;
  if (node.state().state !== "locked" || encryption === undefined)
    throw new SwarmRequestError(409, "swarm is not locked");
  if (!tryUnlock(encryption, new EngineRequestBody(request.body).text("UnlockKey")))
    throw new SwarmRequestError(400, "swarm could not be unlocked: invalid key provided");
  await node.resumeAfterUnlock();
  return { status: 200, body: undefined };
}

function tryUnlock(encryption: DataEncryption, key: string): boolean {
  try {
    return encryption.unlock(key.trim());
  } catch (error) {
    if (error instanceof KvorumError && error.code === "bad-request")
      throw new SwarmRequestError(400, error.message);
    throw error;
  }
}
