import type { SerfStatus } from "../core/index.ts";
import type { PoolMember } from "../types.ts";
import { KVORUM_ROLE_TAG } from "./tags.ts";

/** Server metadata parsed from gossip tags. */
export interface ServerInfo {
  readonly name: string;
  /** The server's name in the LAN pool, which has no `.datacenter` suffix. */
  readonly shortName: string;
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
  readonly raftVersion: number;
  readonly bootstrap: boolean;
  /** The value of `-bootstrap-expect`, or 0 if unset. */
  readonly expect: number;
  readonly nonVoter: boolean;
  readonly useTls: boolean;
  /** ACL mode: 0 disabled, 1 enabled, 2 legacy, 3 unknown. */
  readonly acls: number;
  readonly featureFlags: ReadonlyMap<string, number>;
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
  const featureFlags = parseFeatureFlags(tags);
  if (
    port === undefined ||
    version === undefined ||
    build === undefined ||
    featureFlags === undefined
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
  const suffix = `.${datacenter}`;
  return {
    name: member.name,
    shortName: member.name.endsWith(suffix) ? member.name.slice(0, -suffix.length) : member.name,
    id: tags.get("id") ?? "",
    datacenter,
    segment: tags.get("segment") ?? "",
    ip: member.ip,
    port,
    wanJoinPort: wanJoinPort === 0 ? undefined : wanJoinPort,
    build,
    version,
    raftVersion,
    bootstrap: tags.has("bootstrap") || expect === 1,
    expect,
    nonVoter: tags.has("nonvoter"),
    useTls: tags.has("use_tls"),
    acls: parseInteger(tags.get("acls")) ?? ACLS_UNKNOWN,
    featureFlags,
    status: member.status,
  };
}

/** Parses an integer like Go's `strconv.Atoi`. */
function parseInteger(text: string | undefined): number | undefined {
  return text !== undefined && /^[+-]?\d{1,15}$/.test(text) ? Number(text) : undefined;
}

function parseFeatureFlags(
  tags: ReadonlyMap<string, string>,
): ReadonlyMap<string, number> | undefined {
  const found = new Map<string, number>();
  for (const [tag, text] of tags) {
    if (!tag.startsWith("ft_")) continue;
    const value = parseInteger(text);
    if (value === undefined) return undefined;
    found.set(tag.slice("ft_".length), value);
  }
  return found;
}

/**
 * Checks that segment address tags are valid `host:port` pairs. Kvorum does not otherwise use them.
 */
function hasValidSegmentTags(tags: ReadonlyMap<string, string>): boolean {
  return [...tags].every(
    ([tag, text]) => !tag.startsWith("sl_") || /^(\[[^\]]*\]|[^:]*):\d{1,5}$/.test(text),
  );
}
