import type { GossipAddress } from "./core/index.ts";
import { NAME_CONFLICT_QUERY_NAME } from "./internal-queries.ts";
import type { QueryManager } from "./queries.ts";
import { WireError } from "./wire/error.ts";
import { decodeSerfMessage } from "./wire/serf.ts";

/**
 * Resolves a name conflict by querying the pool. Returns true if most of the responding members map
 * the name to this node's address, or if no member responds.
 */
export async function winsNameConflict(
  queries: QueryManager,
  name: string,
  own: GossipAddress,
): Promise<boolean> {
  let responses = 0;
  let matching = 0;
  using run = queries.send({ name: NAME_CONFLICT_QUERY_NAME, payload: Buffer.from(name) });
  for await (const { ack, payload } of run) {
    if (ack) continue;
    const seen = parseConflictAddress(payload);
    if (seen === undefined) continue;
    responses++;
    if (seen.port === own.port && Buffer.from(seen.ip).equals(own.ip)) matching++;
  }
  return responses === 0 || matching >= Math.floor(responses / 2) + 1;
}

function parseConflictAddress(payload: Uint8Array): GossipAddress | undefined {
  try {
    const message = decodeSerfMessage(payload);
    if (message.kind !== "conflict" || message.member === undefined) return undefined;
    return { ip: message.member.addr ?? new Uint8Array(), port: message.member.port };
  } catch (error) {
    if (!(error instanceof WireError)) throw error;
    return undefined;
  }
}
