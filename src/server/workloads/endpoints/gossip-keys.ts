import { crashOnBug } from "../../../lib/util/assert.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import { type GossipKeys, LOCAL_WRITE, type MethodRequest } from "../../../model/index.ts";
import type { ServerContext } from "../../context.ts";

const GOSSIP_KEY_BYTES = 32;

/**
 * Returns the gossip keys for a node of the swarm. Throws an error with code `permission-denied` if
 * no certificate proves the caller's identity, or `unavailable` if the keys may be outdated.
 */
export function readGossipKeys(
  { settings, state, raft, members, pools }: ServerContext,
  { nodeId }: MethodRequest<"Swarm.GossipKeys">,
): GossipKeys {
  const node = state.workloads.view().nodes.get(nodeId);
  if (settings.usesSwarmCertificates !== true || node === undefined)
    throw new KvorumError(
      "permission-denied",
      "Only a node with a certificate can get the gossip keys",
    );
  const alive = new Set(
    members.members().flatMap(({ id, status }) => (status === "alive" ? id : [])),
  );
  const voters = raft.status().configuration.servers.filter(({ suffrage }) => suffrage === "voter");
  if (voters.filter(({ id }) => alive.has(id)).length * 2 <= voters.length)
    throw new KvorumError(
      "unavailable",
      "This manager does not gossip with a majority of the managers",
    );
  const { lan, wan } = pools.listKeys();
  return { lan, wan: node.spec.Role === "manager" ? wan : [] };
}

/**
 * Replaces all gossip keys with a new one, as the three steps of `kvorum keyring` would. Rejects with
 * code `unavailable` if a live member does not confirm a step. Does nothing unless nodes have the
 * certificates with which those that are down can fetch the key later.
 */
export async function rotateGossipKey({
  settings,
  pools,
  platform,
  logger,
}: ServerContext): Promise<void> {
  if (settings.usesSwarmCertificates !== true) return;
  const run = async (operation: "install" | "use" | "remove", key: string): Promise<void> => {
    const request = { operation, key: Buffer.from(key, "base64"), options: LOCAL_WRITE };
    const responses = await pools.keyring({ ...request, relayFactor: 0, localOnly: false });
    const error = responses.find((response) => response.error !== "")?.error;
    if (error !== undefined)
      throw new KvorumError("unavailable", `Cannot ${operation} a gossip key: ${error}`);
  };
  const key = Buffer.from(platform.random.bytes(GOSSIP_KEY_BYTES)).toString("base64");
  await run("install", key).catch(async (error: unknown) => {
    // Each attempt would otherwise leave one more key in the keyrings.
    await run("remove", key).catch(crashOnBug);
    throw error;
  });
  await run("use", key);
  const { lan, wan } = pools.listKeys();
  for (const previous of new Set([...lan, ...wan]))
    if (previous !== key) await run("remove", previous);
  logger.info("Replaced the gossip key, because a removed manager knows it");
}
