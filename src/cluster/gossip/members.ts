import { memoizeByObject } from "../../lib/util/memoize.ts";
import type {
  AliveMessage,
  GossipAddress,
  PushPullNode,
  SerfMember,
  SerfStatus,
} from "./core/index.ts";
import { formatGossipIp } from "./ip.ts";
import type { MergeCandidate, PoolMember, VersionRange } from "./types.ts";
import { decodeTags } from "./wire/serf.ts";

const STATUSES: readonly SerfStatus[] = ["none", "alive", "leaving", "left", "failed"];

/**
 * Returns the numeric status used on the wire and in Consul's JSON: 0 none, 1 alive, 2 leaving, 3
 * left, 4 failed.
 */
export function toSerfStatusCode(status: SerfStatus): number {
  return STATUSES.indexOf(status);
}

/** Converts a `SerfMember` to a `PoolMember`, memoized by object identity. */
export const toPoolMember = memoizeByObject((member: SerfMember): PoolMember => {
  const { name, port, tags, status, versions, goneMs } = member;
  const range = (at: number): VersionRange => ({
    min: versions?.[at] ?? 0,
    max: versions?.[at + 1] ?? 0,
    current: versions?.[at + 2] ?? 0,
  });
  return {
    name,
    ip: formatGossipIp(member.ip) ?? "",
    port,
    tags,
    status,
    protocol: range(0),
    delegate: range(3),
    goneSinceMs: goneMs === 0 ? undefined : goneMs,
  };
});

/**
 * Converts a gossip node record to a `MergeCandidate`. If the record's port is 0, the local node's
 * port is used.
 */
export function toMergeCandidate(
  node: AliveMessage | PushPullNode,
  own: GossipAddress,
): MergeCandidate {
  const name = "name" in node ? node.name : node.node;
  const gone = "state" in node && (node.state === "left" || node.state === "dead");
  return {
    name,
    ip: formatGossipIp(node.addr ?? new Uint8Array()) ?? "",
    port: node.port === 0 ? own.port : node.port,
    tags: decodeTags(node.meta),
    gone,
  };
}
