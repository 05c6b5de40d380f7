import { assert } from "../../../lib/util/assert.ts";
import { shuffleInPlace } from "../../../lib/util/collections/shuffle.ts";
import type { AliveMessage } from "./messages.ts";
import type { SuspicionTimer } from "./suspicion.ts";
import type { GossipAddress, Member, MemberState } from "./types.ts";

/** The mutable record of a member. Only the core modifies it. */
export interface MemberRow {
  readonly name: string;
  ip: Uint8Array;
  port: number;
  meta: Uint8Array | undefined;
  versions: Uint8Array | undefined;
  incarnation: number;
  state: MemberState;
  sinceMs: number;
  suspicion: SuspicionTimer | undefined;
  /** The latest refused claim to this name from another address. */
  claim: { readonly message: AliveMessage; readonly atMs: number } | undefined;
}

/**
 * All known members in probe order. The list is shuffled after each round, and each member is
 * probed once per round (SWIM §4.3).
 */
export class MemberTable {
  readonly #byName = new Map<string, MemberRow>();
  readonly #ring: MemberRow[] = [];
  readonly #suspects = new Set<MemberRow>();
  readonly #random: (below: number) => number;
  #at = 0;
  #alive = 0;

  constructor(random: (below: number) => number) {
    this.#random = random;
  }

  /** Number of known members, including dead and departed ones. */
  get size(): number {
    return this.#ring.length;
  }

  /** Number of members that are alive or suspect. */
  get aliveCount(): number {
    return this.#alive;
  }

  get suspects(): ReadonlySet<MemberRow> {
    return this.#suspects;
  }

  get(name: string): MemberRow | undefined {
    return this.#byName.get(name);
  }

  rows(): readonly MemberRow[] {
    return this.#ring;
  }

  /**
   * Inserts a member at a random position so that peers do not all probe a new member at the same
   * time.
   */
  add(row: MemberRow): void {
    assert(!this.#byName.has(row.name), "a member is added once");
    this.#byName.set(row.name, row);
    const at = this.#random(this.#ring.length + 1);
    const displaced = this.#ring[at];
    if (displaced === undefined) this.#ring.push(row);
    else {
      this.#ring.push(displaced);
      this.#ring[at] = row;
    }
    if (isAlive(row.state)) this.#alive++;
  }

  setState(
    row: MemberRow,
    state: MemberState,
    options: { readonly nowMs: number; readonly suspicion?: SuspicionTimer },
  ): void {
    if (isAlive(row.state) !== isAlive(state)) this.#alive += isAlive(state) ? 1 : -1;
    if (row.state !== state) row.sinceMs = options.nowMs;
    row.state = state;
    row.suspicion = options.suspicion;
    if (row.suspicion === undefined) this.#suspects.delete(row);
    else this.#suspects.add(row);
  }

  remove(names: ReadonlySet<string>): void {
    if (names.size === 0) return;
    let stored = 0;
    for (const row of this.#ring) {
      if (!names.has(row.name)) {
        this.#ring[stored++] = row;
        continue;
      }
      this.#byName.delete(row.name);
      this.#suspects.delete(row);
      if (isAlive(row.state)) this.#alive--;
    }
    this.#ring.length = stored;
    this.#at = Math.min(this.#at, stored);
  }

  /**
   * Returns the next member to probe that passes `filter`, or `undefined` if none does. Calls
   * `atEnd` at the end of each round.
   */
  nextToProbe(filter: (row: MemberRow) => boolean, atEnd: () => void): MemberRow | undefined {
    for (let checked = 0; checked <= this.#ring.length; checked++) {
      if (this.#at >= this.#ring.length) {
        atEnd();
        shuffleInPlace(this.#ring, this.#random);
        this.#at = 0;
      }
      const row = this.#ring[this.#at++];
      if (row !== undefined && filter(row)) return row;
    }
    return undefined;
  }

  /**
   * Returns up to `count` random members that pass `filter`. Makes at most 3n draws, so it may
   * return fewer.
   */
  sample(count: number, filter: (row: MemberRow) => boolean): readonly MemberRow[] {
    const chosen: MemberRow[] = [];
    for (let draw = 0; draw < 3 * this.#ring.length && chosen.length < count; draw++) {
      const row = this.#ring[this.#random(this.#ring.length)];
      if (row !== undefined && filter(row) && !chosen.includes(row)) chosen.push(row);
    }
    return chosen;
  }
}

/** Returns an immutable snapshot of a member. */
export function toMember(row: MemberRow): Member {
  const { name, ip, port, meta, versions, incarnation, state, sinceMs, suspicion } = row;
  return {
    name,
    ip,
    port,
    meta,
    versions,
    incarnation,
    state,
    sinceMs,
    accusers: suspicion?.accusers ?? [],
  };
}

export function isSameAddress(a: GossipAddress, b: GossipAddress): boolean {
  return a.port === b.port && areBytesEqual(a.ip, b.ip);
}

export function areBytesEqual(a: Uint8Array | undefined, b: Uint8Array | undefined): boolean {
  if (a === undefined || b === undefined) return (a?.length ?? 0) === (b?.length ?? 0);
  if (a.length !== b.length) return false;
  for (let at = 0; at < a.length; at++) if (a[at] !== b[at]) return false;
  return true;
}

function isAlive(state: MemberState): boolean {
  return state === "alive" || state === "suspect";
}
