import { dirname } from "node:path";
import {
  applyTimingOverrides,
  buildClientTags,
  buildLanServerTags,
  buildWanServerTags,
  createLanMergeGuard,
  createWanMergeGuard,
  DEV_TIMING,
  formatWanNodeName,
  type GossipKeySource,
  type GossipService,
  getPoolFilePaths,
  KVORUM_ROLE_TAG,
  LAN_TIMING,
  type LanMergeGuardOptions,
  loadInitialGossipKeys,
  MAINTENANCE_TAG,
  type MergeGuard,
  type PoolKind,
  PSK_TAG,
  readGossipKeys,
  readSerfSnapshot,
  type ServerTags,
  startGossip,
  WAN_TIMING,
} from "../../../cluster/gossip/index.ts";
import { parseAddress } from "../../../lib/platform/index.ts";
import type { NodeId } from "../../../lib/util/ids.ts";
import {
  type GossipPoolSettings,
  isInNetwork,
  isRelaying,
  type RuntimeConfig,
} from "../../config/index.ts";
import { createOpenAclsError, PeerAdmission, PROVES_KEY_IN_TLS } from "../access/peer-admission.ts";
import type { AgentTlsManager } from "../agent-security.ts";
import type { GossipPools, NodeOptions, NodePlatform } from "../options.ts";
import { RefusedAgentLog } from "./refused-agents.ts";

const LAN_ONLY = ["lan"] as const;
const BOTH_POOLS = ["lan", "wan"] as const;

export interface OpenGossipPoolsOptions {
  readonly config: RuntimeConfig;
  readonly platform: NodePlatform;
  readonly id: NodeId;
  readonly swarmState?: NodeOptions["swarmState"];
  readonly admission: PeerAdmission;
  /** The server's RPC address, or `undefined` for a client. */
  readonly rpcAddress: string | undefined;
}

/**
 * Opens the configured gossip pools, or returns `undefined` if gossip is disabled. The caller must
 * close them. Rejects as `startGossip` does.
 */
export async function openGossipPools(
  request: OpenGossipPoolsOptions,
): Promise<GossipPools | undefined> {
  const { lan, wan } = request.config.gossip;
  if (lan === undefined) return undefined;
  // Consul would send RPCs to a migrating server that joined its WAN pool.
  const wanPool =
    wan === undefined || request.rpcAddress === undefined || isRelaying(request.config)
      ? undefined
      : await openPool("wan", wan, request);
  try {
    const wanJoinPort = wanPool === undefined ? undefined : parseAddress(wanPool.address).port;
    let refusals = 0;
    let lanPool: GossipService | undefined;
    const refusedAgents = new RefusedAgentLog(request.platform.clock, () => lanPool);
    lanPool = await openPool(
      "lan",
      lan,
      {
        ...request,
        onOtherCluster: () => refusals++,
        onRefused: (node, cause) => refusedAgents.record(node, cause),
      },
      wanJoinPort,
    );
    const pools = {
      lan: lanPool,
      wan: wanPool,
      countClusterRefusals: () => refusals,
      listRefusedAgents: () => refusedAgents.list(),
    };
    request.admission.attachPools(pools);
    return pools;
  } catch (error) {
    await wanPool?.[Symbol.asyncDispose]();
    throw error;
  }
}

/**
 * Creates the rules for the agent's peers, with its gossip keys. Rejects with code `config` if the
 * agent needs other machines, but could admit them only by letting any machine evade the ACLs.
 */
export async function openPeerAdmission(
  { config, platform, isOutsideCluster }: NodeOptions,
  security: AgentTlsManager,
): Promise<PeerAdmission> {
  const admission = new PeerAdmission(config, security);
  for (const kind of config.gossip.wan === undefined ? LAN_ONLY : BOTH_POOLS) {
    const keys = await readGossipKeys(platform.files, getKeySource(config, kind));
    if (keys !== undefined) admission.setKeys(kind, keys);
  }
  if (isOutsideCluster !== true && admission.refusesOtherMachines && !isLoneServer(config))
    throw createOpenAclsError();
  return admission;
}

/** Reports whether the agent is a server that neither expects nor joins another agent. */
function isLoneServer({ server, bootstrapExpect, join }: RuntimeConfig): boolean {
  const addresses = [join.startJoin, join.retryJoin, join.startJoinWan, join.retryJoinWan].flat();
  return server && bootstrapExpect <= 1 && addresses.length === 0;
}

function getKeySource({ dataDir, gossip }: RuntimeConfig, kind: PoolKind): GossipKeySource {
  const hasFile = dataDir !== "" && gossip.keyringFile;
  return {
    path: hasFile ? getPoolFilePaths(dataDir, kind).keyring : undefined,
    encrypt: gossip.encrypt,
  };
}

/** Lists the gossip addresses of the other members that this agent knew before its restart. */
export async function listSavedMembers({ config, platform }: NodeOptions): Promise<string[]> {
  if (config.dataDir === "") return [];
  const { snapshot } = getPoolFilePaths(config.dataDir, "lan");
  const { rejoinAfterLeave } = config.join;
  const { alive, failed } = await readSerfSnapshot(platform.files, snapshot, rejoinAfterLeave);
  return [...alive, ...failed].flatMap(([name, address]) =>
    name === config.nodeName ? [] : address,
  );
}

async function openPool(
  kind: PoolKind,
  pool: GossipPoolSettings,
  request: OpenGossipPoolsOptions & Pick<LanMergeGuardOptions, "onOtherCluster" | "onRefused">,
  wanJoinPort?: number,
): Promise<GossipService> {
  const { config, platform, id, admission, onOtherCluster, onRefused } = request;
  const { datacenter, nodeName, dataDir, devMode, gossip } = config;
  const files = dataDir === "" ? undefined : getPoolFilePaths(dataDir, kind);
  if (files !== undefined)
    await platform.files.makeDirectory(dirname(files.snapshot), { private: true });
  const keySource = getKeySource(config, kind);
  const keyring = keySource.path;
  const keys = await loadInitialGossipKeys(platform.files, keySource);
  // A swarm sets `encrypt` itself, and its nodes fetch the keys that they lack.
  if (kind === "lan" && request.swarmState === undefined && !includesKey(keys, gossip.encrypt))
    platform.log.logger.warn(
      "Ignoring encrypt, because the saved gossip keys lack it. That is expected after a rotation. To use it instead, stop the agent and delete its *.keyring files",
      { file: keyring },
    );
  const { verifyIncoming, verifyOutgoing } = gossip;
  const guard =
    kind === "lan"
      ? createLanMergeGuard({
          datacenter,
          name: nodeName,
          id,
          pool: () => opened,
          onOtherCluster,
          onRefused,
        })
      : createWanMergeGuard();
  const findSourceRefusal = (ip: string): string | undefined =>
    admission.findAddressRefusal(kind, ip);
  let opened: GossipService | undefined;
  opened = await startGossip(
    {
      name: kind === "lan" ? nodeName : formatWanNodeName(nodeName, datacenter),
      bind: pool.bind,
      advertise: pool.advertise,
      tags: addKvorumTags(buildTags(kind, request, wanJoinPort), config, keys !== undefined),
      timing: applyTimingOverrides(
        devMode ? DEV_TIMING : kind === "lan" ? LAN_TIMING : WAN_TIMING,
        pool.timing,
      ),
      encryption:
        keys === undefined
          ? undefined
          : {
              keys,
              ...(keyring === undefined ? {} : { file: keyring }),
              verifyIncoming,
              verifyOutgoing,
              onChange: (changed) => admission.setKeys(kind, changed),
            },
      guard: restrictToNetworks(gossip.allowedNetworks[kind], findSourceRefusal, guard),
      findSourceRefusal,
      findOwnerRefusal: (connection) => admission.findOwnerRefusal(connection, kind),
      snapshotFile: files?.snapshot,
      rejoinAfterLeave: config.join.rejoinAfterLeave,
      reconnectTimeoutMs: pool.reconnectTimeoutMs,
      label: kind,
    },
    platform,
  );
  return opened;
}

function includesKey(keys: readonly Uint8Array[] = [], base64: string): boolean {
  return base64 === "" || keys.some((key) => Buffer.from(base64, "base64").equals(key));
}

function buildTags(
  kind: PoolKind,
  { config, id, rpcAddress }: OpenGossipPoolsOptions,
  wanJoinPort: number | undefined,
): ReadonlyMap<string, string> {
  const { datacenter, bootstrap, devMode, bootstrapExpect } = config;
  const acls = config.access.enabled ? 1 : 0;
  if (rpcAddress === undefined)
    return buildClientTags({
      datacenter,
      id,
      acls,
      reconnectTimeoutMs: config.advertiseReconnectTimeoutMs,
    });
  const { port } = parseAddress(rpcAddress);
  const server: ServerTags = {
    datacenter,
    id,
    acls,
    port,
    expect: bootstrapExpect,
    bootstrap: bootstrap && !devMode,
  };
  return kind === "lan"
    ? buildLanServerTags({ ...server, wanJoinPort })
    : buildWanServerTags(server);
}

/** Marks Kvorum's servers and relays. A migrating server appears to Consul as a client. */
function addKvorumTags(
  tags: ReadonlyMap<string, string>,
  config: RuntimeConfig,
  hasKey: boolean,
): ReadonlyMap<string, string> {
  const marked = new Map(tags).set(MAINTENANCE_TAG, "1");
  if (isRelaying(config)) marked.set("role", "node").set(KVORUM_ROLE_TAG, "relay");
  if (config.server) marked.set(KVORUM_ROLE_TAG, "server");
  if (hasKey) marked.set(PSK_TAG, PROVES_KEY_IN_TLS);
  return marked;
}

/** Wraps a merge guard to first reject nodes outside the allowed networks. */
function restrictToNetworks(
  networks: readonly string[],
  findAddressRefusal: (ip: string) => string | undefined,
  guard: MergeGuard,
): MergeGuard {
  return {
    ...guard,
    refuse: (node) =>
      networks.length === 0 || networks.some((network) => isInNetwork(node.ip, network))
        ? (findAddressRefusal(node.ip) ?? guard.refuse(node))
        : `its address ${node.ip} is in none of the allowed networks`,
  };
}
