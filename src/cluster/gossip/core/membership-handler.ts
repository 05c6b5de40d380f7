import { assertNever } from "../../../lib/util/assert.ts";
import { INCARNATION_MAX, MAX_REBROADCAST_LIST_LENGTH, MEMBERS_MAX } from "./limits.ts";
import { areBytesEqual, isSameAddress, type MemberRow, toMember } from "./members.ts";
import type { AliveMessage, DeadMessage, PushPullNode, SuspectMessage } from "./messages.ts";
import type { GossipCoreState } from "./state.ts";
import { SuspicionTimer } from "./suspicion.ts";
import { computeMaxSuspicionTimeoutMs } from "./timing.ts";

const NO_BYTES = new Uint8Array();

/**
 * Applies alive, suspect and dead messages to the member table, following SWIM §4.2 and
 * memberlist's precedence rules, except that another node's dead message only raises a suspicion.
 */
export class MembershipMessageHandler {
  readonly #shared: GossipCoreState;

  constructor(shared: GossipCoreState) {
    this.#shared = shared;
  }

  /** Broadcasts an alive message with this node's current state. */
  announce(): void {
    const { self } = this.#shared;
    this.#broadcast(self.name, {
      kind: "alive",
      incarnation: self.incarnation,
      node: self.name,
      addr: self.ip,
      port: self.port,
      meta: self.meta,
      versions: self.versions,
    });
  }

  updateMeta(meta: Uint8Array): void {
    const { self } = this.#shared;
    self.meta = meta;
    self.incarnation = Math.min(self.incarnation + 1, INCARNATION_MAX);
    this.announce();
    this.#shared.effects.push({ kind: "member", change: "update", member: toMember(self) });
  }

  /**
   * Leaves gracefully by broadcasting a dead message about this node. Emits `left` after the last
   * retransmission.
   */
  leave(): void {
    const { self, members, effects, nowMs } = this.#shared;
    if (this.#shared.leaving) return;
    this.#shared.leaving = true;
    members.setState(self, "left", { nowMs });
    effects.push({ kind: "member", change: "leave", member: toMember(self) });
    const gone = (): void => void this.#shared.effects.push({ kind: "left" });
    if (members.aliveCount === 0) effects.push({ kind: "left" });
    else
      this.#broadcast(
        self.name,
        { kind: "dead", incarnation: self.incarnation, node: self.name, from: self.name },
        gone,
      );
  }

  /**
   * `isDeferred` is true for a claim that has waited for the failure of the name's holder, and
   * `isKnownToPool` for a record that needs no rebroadcast.
   */
  alive(message: AliveMessage, { isDeferred = false, isKnownToPool = false } = {}): void {
    const { members, self, options, nowMs } = this.#shared;
    if (message.node === self.name && this.#shared.leaving) return;
    if (!areVersionsSane(message.versions) || !isAddress(message.addr) || message.node === "")
      return;
    if (this.#isRepetition(message.node, message)) return void this.#shared.staleMessages++;
    const reason = options.refuse?.(message);
    if (reason !== undefined)
      return void this.#shared.effects.push({ kind: "refused", name: message.node, reason });
    const known = members.get(message.node);
    if (known === undefined && members.size >= MEMBERS_MAX)
      return void this.#shared.effects.push({
        kind: "refused",
        name: message.node,
        reason: `the limit of ${MEMBERS_MAX} members has been reached`,
      });
    const address = {
      ip: message.addr ?? NO_BYTES,
      port: message.port === 0 ? self.port : message.port,
    };
    const row = known ?? this.#addUnknownMember(message.node, address);
    const moved = known !== undefined && !isSameAddress(known, address);
    if (moved && !isDeferred && !this.#canReclaimName(known)) {
      known.claim = { message, atMs: nowMs };
      return void this.#shared.effects.push({
        kind: "conflict",
        existing: toMember(known),
        other: message,
      });
    }
    if (row === self) return this.#handleOwnAlive(message);
    if (!moved && message.incarnation <= row.incarnation) return void this.#shared.staleMessages++;
    row.claim = undefined;
    if (moved && row.state === "suspect") this.declareDead(row.name);
    const was = row.state;
    const changed = !areBytesEqual(row.meta, message.meta);
    row.ip = address.ip;
    row.port = address.port;
    row.meta = message.meta;
    row.versions = message.versions;
    row.incarnation = message.incarnation;
    members.setState(row, "alive", { nowMs });
    if (!isKnownToPool) this.#broadcast(row.name, message);
    const back = was === "dead" || was === "left";
    if (back) this.#shared.effects.push({ kind: "member", change: "join", member: toMember(row) });
    else if (changed)
      this.#shared.effects.push({ kind: "member", change: "update", member: toMember(row) });
  }

  suspect(message: SuspectMessage): void {
    const { members, self, options, nowMs } = this.#shared;
    const row = members.get(message.node);
    if (row === undefined || message.incarnation < row.incarnation)
      return void this.#shared.staleMessages++;
    if (row.suspicion !== undefined) {
      if (!row.suspicion.confirm(message.from)) return void this.#shared.staleMessages++;
      this.#shared.effects.push({ kind: "note", note: "confirmed", name: row.name });
      return this.#broadcast(row.name, message);
    }
    if (row.state !== "alive") return;
    if (row === self) return this.#refute(message.incarnation);
    row.incarnation = message.incarnation;
    const suspicion = new SuspicionTimer(options.timing, {
      n: members.size,
      from: message.from,
      nowMs,
    });
    members.setState(row, "suspect", { nowMs, suspicion });
    this.#broadcast(row.name, message);
    this.#shared.effects.push({ kind: "note", note: "suspected", name: row.name });
  }

  dead(message: DeadMessage): void {
    const { members, options } = this.#shared;
    if (message.from === message.node || options.timing.plainSwim === true)
      return this.#markGone(message);
    this.suspect({ ...message, kind: "suspect" });
    const row = members.get(message.node);
    if (row?.suspicion === undefined || message.incarnation < row.incarnation) return;
    row.incarnation = message.incarnation;
    if (!row.suspicion.isReportedDead)
      this.#shared.effects.push({ kind: "note", note: "held-back", name: row.name });
    row.suspicion.isReportedDead = true;
  }

  #markGone(message: DeadMessage): void {
    const { members, self, nowMs } = this.#shared;
    const row = members.get(message.node);
    if (
      row === undefined ||
      message.incarnation < row.incarnation ||
      row.state === "dead" ||
      row.state === "left"
    )
      return void this.#shared.staleMessages++;
    if (row === self && !this.#shared.leaving) return this.#refute(message.incarnation);
    row.incarnation = message.incarnation;
    members.setState(row, message.from === message.node ? "left" : "dead", { nowMs });
    this.#broadcast(row.name, message);
    this.#shared.effects.push({ kind: "member", change: "leave", member: toMember(row) });
    if (message.from !== message.node) this.#admitClaimant(row);
  }

  /**
   * Gives a failed member's name to a node that has just claimed it. An agent that restarts at a new
   * address would otherwise count as failed until its next push/pull.
   */
  #admitClaimant(row: MemberRow): void {
    const { members, options, nowMs } = this.#shared;
    const { claim } = row;
    row.claim = undefined;
    if (claim === undefined || options.timing.reclaimMs === 0) return;
    if (nowMs - claim.atMs <= computeMaxSuspicionTimeoutMs(options.timing, members.size))
      this.alive(claim.message, { isDeferred: true });
  }

  declareDead(name: string): void {
    const { members, self } = this.#shared;
    const row = members.get(name);
    if (row !== undefined)
      this.#markGone({ kind: "dead", incarnation: row.incarnation, node: name, from: self.name });
  }

  /**
   * Merges a peer's member list. Members that the peer considers dead are only marked as suspect,
   * because other nodes may still be able to reach those members.
   */
  merge(nodes: readonly PushPullNode[], join: boolean): void {
    const { self, members, effects } = this.#shared;
    const rejection =
      findVersionConflict([...members.rows(), ...nodes]) ??
      (join ? this.#findRejectedNode(nodes) : undefined);
    if (rejection !== undefined)
      return void effects.push({
        kind: "merge-refused",
        name: rejection.name,
        reason: rejection.reason,
      });
    const isKnownToPool = members.aliveCount === 1 && nodes.length > MAX_REBROADCAST_LIST_LENGTH;
    for (const node of nodes) {
      const { state, incarnation, name, addr, port, meta, versions } = node;
      switch (state) {
        case "alive":
          this.alive(
            { kind: "alive", incarnation, node: name, addr, port, meta, versions },
            { isKnownToPool },
          );
          break;
        case "left":
          this.dead({ kind: "dead", incarnation, node: name, from: name });
          break;
        case "suspect":
        case "dead":
          this.suspect({ kind: "suspect", incarnation, node: name, from: self.name });
          break;
        default:
          assertNever(state);
      }
    }
  }

  #findRejectedNode(nodes: readonly PushPullNode[]): { name: string; reason: string } | undefined {
    const { members, options } = this.#shared;
    const list: PushPullNode[] = [];
    for (const node of nodes) {
      const isRepetition = this.#isRepetition(node.name, node);
      // The known copy of the metadata has already been decoded.
      list.push(isRepetition ? { ...node, meta: members.get(node.name)?.meta } : node);
      if (isRepetition || node.state === "left" || node.state === "dead") continue;
      const reason = options.refuse?.(node);
      if (reason !== undefined) return { name: node.name, reason };
    }
    const reason = options.refuseList?.(list);
    return reason === undefined ? undefined : { name: nodes[0]?.name ?? "", reason };
  }

  /**
   * Returns whether a record says nothing new about a live peer, which the guard has therefore
   * admitted before. That is true of almost every record in a push/pull.
   */
  #isRepetition(name: string, record: AliveMessage | PushPullNode): boolean {
    const row = this.#shared.members.get(name);
    return (
      row?.state === "alive" &&
      row !== this.#shared.self &&
      record.incarnation <= row.incarnation &&
      record.port === row.port &&
      areBytesEqual(record.addr, row.ip) &&
      areBytesEqual(record.meta, row.meta)
    );
  }

  #handleOwnAlive(message: AliveMessage): void {
    const { self } = this.#shared;
    if (message.incarnation < self.incarnation) return;
    const same =
      message.incarnation === self.incarnation &&
      areBytesEqual(message.meta, self.meta) &&
      areBytesEqual(message.versions, self.versions);
    if (!same) this.#refute(message.incarnation);
  }

  /**
   * Refutes a suspicion by raising this node's incarnation number above the one in the suspect
   * message. A node's incarnation is only ever raised by that node.
   */
  #refute(accused: number): void {
    const { self, awareness, effects } = this.#shared;
    self.incarnation = Math.min(Math.max(self.incarnation, accused) + 1, INCARNATION_MAX);
    awareness.change(1);
    this.announce();
    effects.push({ kind: "note", note: "refuted", name: self.name });
  }

  #addUnknownMember(
    name: string,
    address: { readonly ip: Uint8Array; readonly port: number },
  ): MemberRow {
    const { members, nowMs } = this.#shared;
    const row: MemberRow = {
      name,
      ...address,
      meta: undefined,
      versions: undefined,
      incarnation: 0,
      state: "dead",
      sinceMs: nowMs,
      suspicion: undefined,
      claim: undefined,
    };
    members.add(row);
    return row;
  }

  /**
   * Returns whether a node at a new address may take this member's name. This is allowed if the
   * member has left, has been dead long enough, or is reported dead. The claim would otherwise be
   * lost if it arrived during the final probe.
   */
  #canReclaimName(row: MemberRow): boolean {
    const { options, nowMs } = this.#shared;
    if (row.state === "left") return true;
    if (options.timing.reclaimMs === 0) return false;
    if (row.suspicion?.isReportedDead) return true;
    return row.state === "dead" && nowMs - row.sinceMs > options.timing.reclaimMs;
  }

  #broadcast(
    key: string,
    message: AliveMessage | SuspectMessage | DeadMessage,
    done?: () => void,
  ): void {
    const bytes = this.#shared.options.encode(message);
    this.#shared.queue.add(done === undefined ? { key, bytes } : { key, bytes, done });
  }
}

function isAddress(ip: Uint8Array | undefined): boolean {
  return ip?.length === 4 || ip?.length === 16;
}

/**
 * Returns whether all six protocol version bytes are present and the memberlist range is valid.
 * Admitting a member without versions would cause every push/pull in the pool to be rejected.
 */
function areVersionsSane(versions: Uint8Array | undefined): boolean {
  if (versions === undefined || versions.length < 6) return false;
  const [min = 0, max = 0] = versions;
  return min !== 0 && max !== 0 && min <= max;
}

interface Versioned {
  readonly name: string;
  readonly state: string;
  readonly versions: Uint8Array | undefined;
}

/**
 * Checks that each member's memberlist (bytes 0 to 2) and Serf (bytes 3 to 5) version is supported
 * by all live members.
 */
function findVersionConflict(
  all: readonly Versioned[],
): { name: string; reason: string } | undefined {
  for (const at of [0, 3]) {
    let [lowest, highest] = [0, 0xff];
    for (const { state, versions } of all) {
      if (state !== "alive") continue;
      lowest = Math.max(lowest, versions?.[at] ?? 0);
      highest = Math.min(highest, versions?.[at + 1] ?? 0);
    }
    const incompatible = all.find(
      ({ versions }) => (versions?.[at + 2] ?? 0) < lowest || (versions?.[at + 2] ?? 0) > highest,
    );
    if (incompatible !== undefined) {
      const what = at === 0 ? "memberlist" : "Serf";
      return {
        name: incompatible.name,
        reason: `${what} version ${incompatible.versions?.[at + 2] ?? 0} is outside the range supported by all members, ${lowest} to ${highest}`,
      };
    }
  }
  return undefined;
}
