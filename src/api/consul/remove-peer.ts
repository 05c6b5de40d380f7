import { KvorumError } from "../../lib/util/errors.ts";
import { FAILURES } from "../../lib/util/failures.ts";
import { DEFAULT_READ_OPTIONS, type MethodRequest, type RpcBackend } from "../../model/index.ts";

type Removal = MethodRequest<"Operator.RaftRemovePeer">;

/** Each repeat needs another failure of a server, and itself waits for a leader. */
const MAX_REPEATS = 3;

/**
 * Removes a server from the Raft configuration, and repeats an attempt whose outcome is unknown. It
 * names the server by its ID, because a repeat by address could remove that server's replacement.
 */
export async function removePeer(backend: RpcBackend, request: Removal): Promise<void> {
  const id = await findOnlyMatch(backend, request);
  if (id === undefined) return backend.call("Operator.RaftRemovePeer", request);
  const byId = { ...request, id, address: "", byAddress: false };
  let unknownOutcome: KvorumError | undefined;
  for (let attempt = 0; attempt <= MAX_REPEATS; attempt++) {
    try {
      return await backend.call("Operator.RaftRemovePeer", byId);
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      if (error.code === "unknown-server") return;
      if (error.code !== "leadership-lost") throw unknownOutcome ?? error;
      unknownOutcome = error;
    }
  }
  throw unknownOutcome;
}

/** Returns the ID of the named server, or `undefined` if the leader must choose one or refuse. */
async function findOnlyMatch(
  backend: RpcBackend,
  { id, address, byAddress, options: { datacenter, token } }: Removal,
): Promise<string | undefined> {
  const options = { ...DEFAULT_READ_OPTIONS, datacenter, token };
  try {
    const { servers } = await backend.call("Operator.RaftConfiguration", { options });
    const matches = servers.filter((server) =>
      byAddress ? server.address === address : server.id === id.toLowerCase(),
    );
    return matches.length === 1 ? matches[0]?.id : undefined;
  } catch (error) {
    if (error instanceof KvorumError && FAILURES[error.code].effect === "final") return undefined;
    throw error;
  }
}
