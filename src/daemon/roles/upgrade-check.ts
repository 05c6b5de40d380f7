import type { GossipService } from "../../cluster/gossip/index.ts";
import type { RaftNode } from "../../cluster/raft/index.ts";
import type { RpcTransport } from "../../cluster/rpc/index.ts";
import { type Clock, sleepUnlessAborted } from "../../lib/platform/index.ts";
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
  if (ownLogVersion >= LOG_VERSION) return;
  const { servers } = raft.status().configuration;
  const peers = servers.filter(({ id }) => id !== rpc.self.id);
  // With a gossip key, only gossip can tell that a server must be dialed without it.
  const deadline = clock.now() + GOSSIP_WAIT_MS;
  while (peers.length > 0 && lan?.encrypted && lan.members().length < 2 && clock.now() < deadline)
    await sleepUnlessAborted(clock, GOSSIP_POLL_MS);
  // The handshake records each server that is too old.
  await Promise.all(peers.map(({ address }) => rpc.greet(address).catch(crashOnBug)));
  await rpc.outdatedServers.waitForReleases();
  // A server that cannot read this one's data is a leftover of an earlier upgrade.
  const minLogVersion = ownLogVersion < PREVIOUS_RELEASE.logVersion ? 0 : ownLogVersion;
  const advice = rpc.outdatedServers.findAdvice(peers, minLogVersion);
  if (advice === undefined) return;
  // If the others have upgraded the cluster while this server was down, the old one is a leftover.
  const request = { options: LOCAL_WRITE };
  const options = { timeoutMs: VERSION_QUERY_TIMEOUT_MS };
  const clusterVersions = await Promise.all(
    peers.map((peer) => rpc.call(peer, "Status.LogVersion", request, options).catch(crashOnBug)),
  );
  const upgradedVersion = Math.max(ownLogVersion + 1, PREVIOUS_RELEASE.logVersion);
  if (clusterVersions.some((version) => (version ?? 0) >= upgradedVersion)) return;
  throw new KvorumError(
    "config",
    `${advice}. This server's earlier version can still open its data`,
  );
}
