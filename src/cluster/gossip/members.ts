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

const decodeTagsOnce = memoizeByObject<Uint8Array, PoolMember["tags"]>(decodeTags);

/** Returns the tags in a node's metadata. The guard and the member list share one decoding. */
export function getTags(meta: Uint8Array | undefined): PoolMember["tags"] {
  return meta === undefined ? decodeTags(meta) : decodeTagsOnce(meta);
}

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
    tags: getTags(node.meta),
    gone,
  };
}

interface Named {
  readonly name: string;
}

/**
 * Keeps members sorted by name. Converts and repositions only changed members, since few change
 * between calls in a large pool.
 */
export class SortedMemberCache<Source extends Named, Member extends Named> {
  readonly #convert: (source: Source) => Member;
  #source: readonly Source[] = [];
  #sorted: readonly Member[] = [];

  constructor(convert: (source: Source) => Member) {
    this.#convert = convert;
  }

  /**
   * Returns the sorted list, reusing the previous array if nothing changed. Changes are detected by
   * object identity.
   */
  update(source: readonly Source[]): readonly Member[] {
    if (source === this.#source) return this.#sorted;
    this.#sorted =
      this.#updateIncrementally(source) ??
      source.map((one) => this.#convert(one)).sort((a, b) => (a.name < b.name ? -1 : 1));
    this.#source = source;
    return this.#sorted;
  }

  /**
   * Updates the sorted list incrementally. Returns `undefined` if a full sort is needed because a
   * member was removed or most members are new.
   */
  #updateIncrementally(source: readonly Source[]): readonly Member[] | undefined {
    if (source.length < this.#source.length || source.length > 2 * this.#source.length)
      return undefined;
    let sorted: Member[] | undefined;
    for (let at = 0; at < source.length; at++) {
      const before = this.#source[at];
      const after = source[at] as Source;
      if (Object.is(before, after)) continue;
      if (before !== undefined && before.name !== after.name) return undefined;
      sorted ??= this.#sorted.slice();
      const position = findInsertionIndex(sorted, after.name);
      sorted.splice(position, before === undefined ? 0 : 1, this.#convert(after));
    }
    return sorted ?? this.#sorted;
  }
}

function findInsertionIndex(sorted: readonly Named[], name: string): number {
  let [low, high] = [0, sorted.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((sorted[middle] as Named).name < name) low = middle + 1;
    else high = middle;
  }
  return low;
}
