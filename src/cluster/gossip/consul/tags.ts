import { formatDurationMs, tryParseDurationMs } from "../../../lib/util/duration.ts";
import { CONSUL_VERSION } from "../../../model/index.ts";

/**
 * The gossip tag in which a server advertises its cluster ID. This tag is specific to Kvorum and is
 * hidden from member listings.
 */
export const CLUSTER_ID_TAG = "cluster";
/** The epoch of a server's log. A server that serves no log has no such tag. */
export const EPOCH_TAG = "epoch";

/** A hidden tag that is `server` on Kvorum's servers, and `relay` on its migrating clients. */
export const KVORUM_ROLE_TAG = "kvorum";

/** Marks a dev agent that has tried its join addresses, and may start a cluster. */
export const DEV_CANDIDATE_TAG = "dev";

/** Marks an agent that has a gossip key. Its value says whether it can prove the key inside TLS. */
export const PSK_TAG = "psk";

/** A leader of the previous release refuses to start the maintenance of an agent without it. */
export const MAINTENANCE_TAG = "maint";

/** The tags that member listings omit. */
export const HIDDEN_TAGS: readonly string[] = [
  CLUSTER_ID_TAG,
  DEV_CANDIDATE_TAG,
  EPOCH_TAG,
  KVORUM_ROLE_TAG,
  MAINTENANCE_TAG,
  PSK_TAG,
];

/** Values that every agent advertises in its gossip tags. */
export interface AgentTags {
  readonly datacenter: string;
  /** UUID of the node. */
  readonly id: string;
  /** ACL mode: 0 disabled (default), 1 enabled, 2 legacy, 3 unknown. */
  readonly acls?: 0 | 1 | 2 | 3;
}

export interface ServerTags extends AgentTags {
  /** The server RPC port. */
  readonly port: number;
  /** The WAN gossip port, or `undefined` if there is no WAN pool. */
  readonly wanJoinPort?: number | undefined;
  /**
   * The value of `-bootstrap-expect`, or 0 if unset. As in Consul, a value of 1 is advertised with
   * the `bootstrap` tag.
   */
  readonly expect?: number;
  readonly bootstrap?: boolean;
}

/** The current, minimum and maximum Consul protocol versions. */
const PROTOCOL = { vsn: "2", vsn_min: "2", vsn_max: "3" };
const RAFT_PROTOCOL = "3";

/** Tags of a client agent in the LAN pool. */
export function buildClientTags(
  agent: AgentTags & { readonly reconnectTimeoutMs?: number },
): ReadonlyMap<string, string> {
  const { reconnectTimeoutMs = 0 } = agent;
  const timeout = reconnectTimeoutMs > 0 ? { rc_tm: formatDurationMs(reconnectTimeoutMs) } : {};
  return new Map(Object.entries({ role: "node", ...buildCommonTags(agent), ...timeout }));
}

/** Returns a client's `advertise_reconnect_timeout`, or `undefined` if it has no valid one. */
export function getAdvertisedReconnectTimeoutMs(
  tags: ReadonlyMap<string, string>,
): number | undefined {
  const text = tags.get("rc_tm");
  if (text === undefined || tags.get("role") !== "node") return undefined;
  return tryParseDurationMs(text);
}

/** Tags of a server in the LAN pool. */
export function buildLanServerTags(server: ServerTags): ReadonlyMap<string, string> {
  const wan = server.wanJoinPort === undefined ? {} : { wan_join_port: String(server.wanJoinPort) };
  return new Map(Object.entries({ ...buildServerTags(server), ...wan }));
}

/** Tags of a server in the WAN pool, whose name there is `node.datacenter`. */
export function buildWanServerTags(server: ServerTags): ReadonlyMap<string, string> {
  return new Map(Object.entries(buildServerTags(server)));
}

/** A server's name in the WAN pool. */
export function formatWanNodeName(node: string, datacenter: string): string {
  return `${node}.${datacenter}`;
}

function buildCommonTags({ datacenter, id, acls = 0 }: AgentTags): Record<string, string> {
  const build = `${CONSUL_VERSION}:`;
  return { dc: datacenter, segment: "", id, ...PROTOCOL, build, acls: String(acls) };
}

function buildServerTags(server: ServerTags): Record<string, string> {
  const { expect = 0, bootstrap = false } = server;
  return {
    role: "consul",
    ...buildCommonTags(server),
    raft_vsn: RAFT_PROTOCOL,
    port: String(server.port),
    ft_fs: "1",
    ...(expect > 1 ? { expect: String(expect) } : {}),
    ...(bootstrap || expect === 1 ? { bootstrap: "1" } : {}),
  };
}
