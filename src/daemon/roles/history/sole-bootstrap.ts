// Implements `bootstrap` and `-dev`, with which one server starts a cluster by itself.
import { DEV_CANDIDATE_TAG, type GossipService } from "../../../cluster/gossip/index.ts";
import { createEpoch, type RaftNode } from "../../../cluster/raft/index.ts";
import type { RpcTransport } from "../../../cluster/rpc/index.ts";
import { sleepUnlessAborted } from "../../../lib/platform/index.ts";
import { ignoreOperationalError } from "../../../lib/util/errors.ts";
import type { Scope } from "../../../lib/util/scope.ts";
import type { JoinLookup } from "../../config/index.ts";
import { attemptJoin } from "../membership/join-attempt.ts";
import type { NodeOptions } from "../options.ts";
import { setTag } from "../self-reports.ts";
import type { ServerHistory } from "./server-history.ts";

const RETRY_INTERVAL_MS = 1_000;

interface BootstrapParts {
  readonly raft: RaftNode;
  readonly rpc: RpcTransport;
  readonly lan: GossipService | undefined;
  readonly history: ServerHistory;
  readonly scope: Scope;
  /** The configured and remembered members: gossip addresses or, without gossip, RPC addresses. */
  readonly addresses: readonly string[];
  readonly lookups: readonly JoinLookup[];
}

/** Starts a cluster at once if the server knows of no peer, and otherwise after asking them. */
export async function bootstrapAlone(options: NodeOptions, parts: BootstrapParts): Promise<void> {
  const { config, platform } = options;
  const { raft, rpc, lan, history, addresses, lookups } = parts;
  const isEmpty = (): boolean => raft.status().term === 0 && raft.fault === undefined;
  if (!(config.bootstrap || config.devMode) || !isEmpty()) return;
  const self = {
    id: raft.status().id,
    address: rpc.address,
    name: config.nodeName,
    suffrage: "voter",
  } as const;
  const bootstrap = (): Promise<void> => raft.bootstrap([self], createEpoch(platform.random));
  const leads = [addresses, lookups, history.listAbsentPeers(), history.listPeers()];
  if (leads.every(({ length }) => length === 0)) return bootstrap();
  parts.scope.spawn("bootstrap", async (signal) => {
    await waitUnlessAborted(lan && attemptJoin(lan, parts, platform, signal), signal);
    if (config.devMode && lan !== undefined && !signal.aborted) setTag(lan, DEV_CANDIDATE_TAG, "1");
    let logged = "";
    for (; !signal.aborted; await sleepUnlessAborted(platform.clock, RETRY_INTERVAL_MS, signal)) {
      const servers = (await listServersThatMayHaveData(config.devMode, parts)).join(", ");
      if (signal.aborted || !isEmpty()) return;
      if (servers === "") return bootstrap();
      if (servers !== logged)
        platform.log.logger.warn(
          "Not starting a new cluster, because other servers may have the data",
          { servers },
        );
      logged = servers;
    }
  });
}

function waitUnlessAborted(
  work: Promise<unknown> | undefined,
  signal: AbortSignal,
): Promise<unknown> {
  return Promise.race([work, new Promise((resolve) => signal.addEventListener("abort", resolve))]);
}

async function listServersThatMayHaveData(
  isDev: boolean,
  { rpc, lan, history, addresses }: BootstrapParts,
): Promise<string[]> {
  const peers =
    lan === undefined
      ? addresses.map((address) => ({ name: address, address }))
      : history.listPeers();
  const answers = await Promise.all(
    peers.map(async (peer) => {
      const stats = await rpc.call(peer, "Status.Server", {}).catch(ignoreOperationalError);
      // Wait for a live member that does not respond. Skip an address that is only configured,
      // because its server may never have run.
      if (stats === undefined) return lan === undefined ? [] : peer.name;
      if (!stats.empty || stats.condition !== undefined) return peer.name;
      // A dev agent joins any server that it finds. Among dev agents that all wait, the one with the
      // first name starts the cluster.
      const isLaterCandidate =
        lan?.member(peer.name)?.tags.has(DEV_CANDIDATE_TAG) === true && peer.name > lan.name;
      return isDev && !isLaterCandidate ? peer.name : [];
    }),
  );
  return [...answers.flat(), ...history.listAbsentPeers()];
}
