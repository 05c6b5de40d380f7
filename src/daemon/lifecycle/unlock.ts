import type { DataEncryption } from "../../cluster/storage/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { EngineRequest, EngineResponse } from "../../model/index.ts";
import { Body } from "./body.ts";
import { Refusal } from "./refusal.ts";
import type { SwarmNode } from "./swarm-node.ts";

/** `POST /swarm/unlock`: a manager that started locked opens its data directory and comes back into its cluster. Throws `Refusal` in Docker's words. */
export async function unlock(node: SwarmNode, request: EngineRequest): Promise<EngineResponse> {
  const { encryption } = node;
  if (node.state().state !== "locked" || encryption === undefined) throw new Refusal(409, "swarm is not locked");
  if (!fits(encryption, new Body(request.body).text("UnlockKey"))) throw new Refusal(400, "swarm could not be unlocked: invalid key provided");
  await node.comeBack();
  return { status: 200, body: undefined };
}

function fits(encryption: DataEncryption, key: string): boolean {
  try {
    return encryption.unlock(key.trim());
  } catch (error) {
    if (error instanceof KvorumError && error.code === "bad-request") throw new Refusal(400, error.message);
    throw error;
  }
}
