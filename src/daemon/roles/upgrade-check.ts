import { type GossipService, PSK_TAG } from "../../cluster/gossip/index.ts";
import type { RaftConfigurationServer, RaftNode } from "../../cluster/raft/index.ts";
import type { RpcTransport } from "../../cluster/rpc/index.ts";
import { type Clock, ConnectError, sleepUnlessAborted } from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { LOCAL_WRITE, LOG_VERSION, PREVIOUS_RELEASE } from "../../model/index.ts";
import type { OpenedStorage } from "./options.ts";

const VERSION_QUERY_TIMEOUT_MS = 5_000;
const GOSSIP_WAIT_MS = 2_000;
const GOSSIP_POLL_MS = 25;

interface UpgradeCheckDeps {
  readonly storage: Pick<OpenedStorage, "logVersion">;
  readonly raft: Pick<RaftNode, "status">;
  readonly rpc: RpcTransport;
  readonly lan: Pick<GossipService, "encrypted" | "members"> | undefined;
  readonly clock: Clock;
}

/**
 * Rejects with code `config` if a server of the cluster runs a release that is too old for a rolling
 * upgrade. The failed start stops an automated upgrade before it takes down a second server.
 * Unreachable servers do not count, so that a cluster can start after all its servers were stopped.
 */
export async function checkUpgradeIsSupported(deps: UpgradeCheckDeps): Promise<void> {
  const { storage, raft, rpc, lan, clock } = deps;
  const { logVersion: ownLogVersion = LOG_VERSION } = storage;
  // A server that cannot read this one's data is a leftover of an earlier upgrade.
  if (ownLogVersion >= PREVIOUS_RELEASE.logVersion) return;
  const { servers } = raft.status().configuration;
  const peers = servers.filter(({ id }) => id !== rpc.self.id);
  // With a gossip key, only gossip can tell that a server is too old to prove it.
  const deadline = clock.now() + GOSSIP_WAIT_MS;
  while (peers.length > 0 && lan?.encrypted && lan.members().length < 2 && clock.now() < deadline)
    await sleepUnlessAborted(clock, GOSSIP_POLL_MS);
  await Promise.all(peers.map((peer) => probeServer(deps, peer)));
  const advice = rpc.outdatedServers.findAdvice(peers);
  if (advice === undefined) return;
  // If the others have upgraded the cluster while this server was down, the old one is a leftover.
  const request = { options: LOCAL_WRITE };
  const options = { timeoutMs: VERSION_QUERY_TIMEOUT_MS };
  const clusterVersions = await Promise.all(
    peers.map((peer) => rpc.call(peer, "Status.LogVersion", request, options).catch(crashOnBug)),
  );
  if (clusterVersions.some((version) => (version ?? 0) >= PREVIOUS_RELEASE.logVersion)) return;
  throw new KvorumError(
    "config",
    `${advice}. This server's earlier version can still open its data`,
  );
}

/**
 * Records a server in `outdatedServers` if it is too old. The handshake does so by itself, except for
 * a server that drops the connection because it cannot prove the gossip key.
 */
async function probeServer(
  { rpc, lan }: UpgradeCheckDeps,
  { id, address }: RaftConfigurationServer,
): Promise<void> {
  try {
    await rpc.greet(address);
  } catch (error) {
    crashOnBug(error);
    // Gossip lists a stopped server as alive for some seconds.
    if (error instanceof ConnectError || !lan?.encrypted) return;
    const member = lan
      .members()
      .find(({ status, tags }) => status === "alive" && tags.get("id") === id);
    if (member !== undefined && !member.tags.has(PSK_TAG))
      rpc.outdatedServers.check({ id, name: member.name }, true);
  }
}
