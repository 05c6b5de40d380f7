import type { SerfStatus } from "../core/index.ts";
import type { PoolMember } from "../types.ts";
import { KVORUM_ROLE_TAG } from "./tags.ts";

/** Server metadata parsed from gossip tags. */
export interface ServerInfo {
  readonly name: string;
  readonly id: string;
  readonly datacenter: string;
  readonly segment: string;
  readonly ip: string;
  /** The RPC port. */
  readonly port: number;
  readonly wanJoinPort: number | undefined;
  /** The Consul version, e.g. `1.8.7`. */
  readonly build: string;
  /** The Consul protocol version. */
  readonly version: number;
  readonly bootstrap: boolean;
  /** The value of `-bootstrap-expect`, or 0 if unset. */
  readonly expect: number;
  /** ACL mode: 0 disabled, 1 enabled, 2 legacy, 3 unknown. */
  readonly acls: number;
  readonly status: SerfStatus;
}

const ACLS_UNKNOWN = 3;

/**
 * Parses the tags of a LAN or WAN member. Returns `undefined` if it is not a server or its tags are
 * invalid.
 */
export function parseServerTags(
  member: Pick<PoolMember, "name" | "ip" | "tags" | "status">,
): ServerInfo | undefined {
  const { tags } = member;
  if (tags.get("role") !== "consul" && tags.get(KVORUM_ROLE_TAG) !== "server") return undefined;
  const port = parseInteger(tags.get("port"));
  const version = parseInteger(tags.get("vsn"));
  const build = /\d+\.\d+\.\d+/.exec(tags.get("build") ?? "")?.[0];
  const optional = ["expect", "raft_vsn", "wan_join_port"].map((tag) =>
    tags.has(tag) ? parseInteger(tags.get(tag)) : 0,
  );
  const [expect, raftVersion, wanJoinPort] = optional;
  if (
    port === undefined ||
    version === undefined ||
    build === undefined ||
    !hasValidFeatureTags(tags)
  )
    return undefined;
  if (
    expect === undefined ||
    raftVersion === undefined ||
    wanJoinPort === undefined ||
    !hasValidSegmentTags(tags)
  )
    return undefined;
  const datacenter = tags.get("dc") ?? "";
  return {
    name: member.name,
    id: tags.get("id") ?? "",
    datacenter,
    segment: tags.get("segment") ?? "",
    ip: member.ip,
    port,
    wanJoinPort: wanJoinPort === 0 ? undefined : wanJoinPort,
    build,
    version,
    bootstrap: tags.has("bootstrap") || expect === 1,
    expect,
    acls: parseInteger(tags.get("acls")) ?? ACLS_UNKNOWN,
    status: member.status,
  };
}

/** Parses an integer like Go's `strconv.Atoi`. */
function parseInteger(text: string | undefined): number | undefined {
  return text !== undefined && /^[+-]?\d{1,15}$/.test(text) ? Number(text) : undefined;
}

function hasValidFeatureTags(tags: ReadonlyMap<string, string>): boolean {
  return [...tags].every(
    ([tag, text]) => !tag.startsWith("ft_") || parseInteger(text) !== undefined,
  );
}

/**
 * Checks that segment address tags are valid `host:port` pairs. Kvorum does not otherwise use them.
 */
function hasValidSegmentTags(tags: ReadonlyMap<string, string>): boolean {
  return [...tags].every(
    ([tag, text]) => !tag.startsWith("sl_") || /^(\[[^\]]*\]|[^:]*):\d{1,5}$/.test(text),
  );
}
