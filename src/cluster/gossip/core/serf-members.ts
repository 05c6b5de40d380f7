import type { BroadcastQueue } from "./broadcasts.ts";
import type { LamportClock } from "./lamport.ts";
import { MAX_BUFFERED_INTENTS, MAX_LAMPORT_TIME } from "./limits.ts";
import type { JoinIntent, LamportTime, LeaveIntent, SerfState, SerfStatus } from "./messages.ts";
import type { SerfEffect, SerfMember, SerfOptions } from "./serf-types.ts";
import type { Member } from "./types.ts";

/** How long to buffer an intent for an unknown member. */
const INTENT_TTL_MS = 300_000;
const REAP_INTERVAL_MS = 15_000;
/**
 * How long a member's failure counts as recent. During this period, reconnects are attempted ten
 * times as often as in Serf, so that short partitions heal quickly.
 */
const RECENT_FAILURE_MS = 300_000;
const RECENT_FAILURE_SPEEDUP = 10;
/**
 * Grace period before pruning a leaving member: Serf's broadcast timeout plus Consul's leave
 * propagation delay.
 */
const PRUNE_LEAVING_MS = 8_000;
/**
 * How long a member can be leaving before this node asks it directly. A real leave is over sooner,
 * so this node has probably missed the refutation of a forced leave.
 */
const LEAVING_CHECK_MS = 5_000;

interface Row {
  readonly name: string;
  member: Member | undefined;
  tags: ReadonlyMap<string, string>;
  status: SerfStatus;
  statusLTime: LamportTime;
  goneMs: number;
  /**
   * The time at which to delete this member. It is set if a prune request arrives while the member
   * is still leaving.
   */
  eraseAtMs: number;
  /** The last snapshot returned for this member. */
  snapshot: SerfMember | undefined;
}
interface Intent {
  readonly message: JoinIntent | LeaveIntent;
  readonly atMs: number;
}
interface Context {
  readonly options: SerfOptions;
  readonly clock: LamportClock;
  readonly intents: BroadcastQueue;
  readonly emit: (effect: SerfEffect) => void;
}

/**
 * Tracks the Serf status of each member. A member that goes down is marked as left if it announced
 * a leave intent, and as failed otherwise.
 */
export class SerfMemberTracker {
  readonly #context: Context;
  readonly #rows = new Map<string, Row>();
  readonly #early = new Map<string, Intent>();
  /** When each name that has no row was last known to have left, or was reaped. */
  readonly #departedAtMs = new Map<string, number>();
  /** The result of `all`, until a row changes. */
  #all: readonly SerfMember[] | undefined;
  /** The members that were leaving at the last check. */
  #wereLeaving = new Set<Row>();
  #leavingCheckAtMs = Number.POSITIVE_INFINITY;
  #reapAtMs: number;
  #reconnectAtMs: number;
  #leaving = false;

  constructor(context: Context, nowMs: number) {
    this.#context = context;
    this.#reapAtMs = nowMs + REAP_INTERVAL_MS;
    this.#reconnectAtMs = nowMs + context.options.reconnectIntervalMs;
  }

  get dueMs(): number {
    return Math.min(this.#reapAtMs, this.#reconnectAtMs, this.#leavingCheckAtMs);
  }

  /** Returns the same array until a member changes. */
  all(): readonly SerfMember[] {
    this.#all ??= [...this.#rows.values()].map(toSerfMember);
    return this.#all;
  }

  get(name: string): SerfMember | undefined {
    const row = this.#rows.get(name);
    return row === undefined ? undefined : toSerfMember(row);
  }

  /** Returns whether an unlisted member recently left or was reaped. */
  hasDeparted(name: string): boolean {
    return this.#departedAtMs.has(name);
  }

  intents(): Pick<SerfState, "statusLTimes" | "leftMembers"> {
    const statusLTimes = new Map<string, LamportTime>();
    const leftMembers: string[] = [];
    for (const { name, status, statusLTime } of this.#rows.values()) {
      statusLTimes.set(name, statusLTime);
      if (status === "left") leftMembers.push(name);
    }
    return { statusLTimes, leftMembers };
  }

  membership(change: "join" | "leave" | "update", member: Member, nowMs: number): void {
    this.#all = undefined;
    if (change === "leave") return this.#handleMemberDown(member, nowMs);
    const row = this.#rows.get(member.name) ?? this.#newRow(member.name);
    row.member = member;
    row.tags = this.#context.options.decodeTags(member.meta);
    if (change === "join") {
      row.status = "alive";
      row.goneMs = 0;
      row.eraseAtMs = Number.POSITIVE_INFINITY;
      this.#departedAtMs.delete(row.name);
      this.#applyEarly(row, nowMs);
    }
    this.#context.emit({ kind: "member", change, member: toSerfMember(row) });
  }

  /** Applies an intent. Returns true if it is new and should be rebroadcast. */
  intent(message: JoinIntent | LeaveIntent, nowMs: number): boolean {
    if (message.ltime >= MAX_LAMPORT_TIME) return false;
    this.#context.clock.witness(message.ltime);
    const row = this.#rows.get(message.node);
    if (row === undefined) return this.#bufferIntent(message, nowMs);
    if (message.ltime <= row.statusLTime) return false;
    this.#all = undefined;
    if (message.kind === "join") {
      row.statusLTime = message.ltime;
      if (row.status === "leaving") {
        row.status = "alive";
        row.eraseAtMs = Number.POSITIVE_INFINITY;
        // A listener that has seen the member as leaving would otherwise never learn that it stays.
        this.#context.emit({ kind: "member", change: "update", member: toSerfMember(row) });
      }
      return true;
    }
    if (message.node === this.#context.options.name && !this.#leaving) {
      this.announceJoin(nowMs);
      return false;
    }
    row.statusLTime = message.ltime;
    this.#applyLeaveIntent(row, message, nowMs);
    return true;
  }

  announceJoin(nowMs: number): void {
    this.#announce(
      { kind: "join", ltime: this.#context.clock.now, node: this.#context.options.name },
      nowMs,
    );
  }

  announceLeave(nowMs: number): void {
    this.#leaving = true;
    const reported = (): void => this.#context.emit({ kind: "leave-told" });
    this.#announce(
      {
        kind: "leave",
        ltime: this.#context.clock.increment(),
        node: this.#context.options.name,
        prune: false,
      },
      nowMs,
      reported,
    );
  }

  forceLeave(node: string, prune: boolean, nowMs: number): void {
    this.#announce({ kind: "leave", ltime: this.#context.clock.increment(), node, prune }, nowMs);
  }

  merge(state: SerfState, nowMs: number): void {
    const { intents, options } = this.#context;
    const left = new Set(state.leftMembers ?? []);
    for (const [node, ltime] of state.statusLTimes ?? []) {
      if (left.has(node)) {
        const leave = { kind: "leave", ltime: ltime + 1n, node, prune: false } as const;
        // The peer may have missed the member's return. The member can refute only what it hears.
        if (this.intent(leave, nowMs) && this.#rows.get(node)?.status === "leaving")
          intents.add({ bytes: options.wrap(leave) });
        continue;
      }
      const isNew = this.intent({ kind: "join", ltime, node }, nowMs);
      // A push/pull does not say who is leaving, so an intent about this node that it has not seen
      // may be a leave intent from before its restart.
      if (isNew && node === options.name && !this.#leaving) this.announceJoin(nowMs);
    }
  }

  tick(nowMs: number): void {
    if (nowMs >= this.#reapAtMs) this.#reap(nowMs);
    if (nowMs >= this.#reconnectAtMs) this.#reconnect(nowMs);
    if (nowMs >= this.#leavingCheckAtMs) this.#checkLeaving(nowMs);
  }

  #markLeaving(row: Row, nowMs: number): void {
    row.status = "leaving";
    this.#wereLeaving.delete(row);
    this.#leavingCheckAtMs = Math.min(this.#leavingCheckAtMs, nowMs + LEAVING_CHECK_MS);
  }

  /** Starts a push/pull with one member that is still leaving, so that it can refute the intent. */
  #checkLeaving(nowMs: number): void {
    const { name, random } = this.#context.options;
    const leaving = [...this.#rows.values()].filter(
      (row) => row.status === "leaving" && row.name !== name,
    );
    const chosen = leaving.length === 0 ? undefined : leaving[random(leaving.length)];
    if (chosen !== undefined) {
      // The member ignores an intent that has the same Lamport time as its own.
      if (this.#wereLeaving.has(chosen)) chosen.statusLTime += 1n;
      this.#all = undefined;
      this.#context.emit({ kind: "reconnect", member: toSerfMember(chosen) });
    }
    this.#wereLeaving = new Set(leaving);
    this.#leavingCheckAtMs =
      chosen === undefined ? Number.POSITIVE_INFINITY : nowMs + LEAVING_CHECK_MS;
  }

  #announce(message: JoinIntent | LeaveIntent, nowMs: number, reported?: () => void): void {
    const { intents, options } = this.#context;
    this.intent(message, nowMs);
    const bytes = options.wrap(message);
    intents.add(reported === undefined ? { bytes } : { bytes, done: reported });
  }

  /** Marks a member as left if it announced a leave, and as failed otherwise. */
  #handleMemberDown(member: Member, nowMs: number): void {
    const row = this.#rows.get(member.name);
    if (row === undefined) return;
    row.member = member;
    const left = row.status === "leaving";
    if (!left && row.status !== "alive") return;
    row.status = left ? "left" : "failed";
    row.goneMs = nowMs;
    this.#reapAtMs = Math.min(this.#reapAtMs, row.eraseAtMs);
    if (!left)
      this.#reconnectAtMs = Math.min(
        this.#reconnectAtMs,
        nowMs + this.#context.options.reconnectIntervalMs / RECENT_FAILURE_SPEEDUP,
      );
    this.#context.emit({
      kind: "member",
      change: left ? "leave" : "failed",
      member: toSerfMember(row),
    });
  }

  #applyLeaveIntent(row: Row, message: LeaveIntent, nowMs: number): void {
    if (row.status === "alive") this.#markLeaving(row, nowMs);
    else if (row.status === "failed") {
      row.status = "left";
      row.goneMs = nowMs;
      this.#context.emit({ kind: "member", change: "leave", member: toSerfMember(row) });
    }
    if (!message.prune) return;
    if (row.status === "left") this.#erase(row, nowMs);
    // Delay the removal, because the member may still be broadcasting its leave intent.
    else if (row.status === "leaving") row.eraseAtMs = nowMs + PRUNE_LEAVING_MS;
  }

  #bufferIntent(message: JoinIntent | LeaveIntent, nowMs: number): boolean {
    const buffered = this.#early.get(message.node);
    if (buffered !== undefined && buffered.message.ltime >= message.ltime) return false;
    if (buffered === undefined && this.#early.size >= MAX_BUFFERED_INTENTS) return false;
    this.#early.set(message.node, { message, atMs: nowMs });
    if (message.kind === "leave") this.#recordDeparture(message.node, nowMs);
    else this.#departedAtMs.delete(message.node);
    return true;
  }

  /** Applies an intent that arrived before the member was known. */
  #applyEarly(row: Row, nowMs: number): void {
    const early = this.#early.get(row.name);
    if (early === undefined) return;
    this.#early.delete(row.name);
    if (nowMs - early.atMs > INTENT_TTL_MS || early.message.ltime <= row.statusLTime) return;
    row.statusLTime = early.message.ltime;
    if (early.message.kind === "leave") this.#markLeaving(row, nowMs);
  }

  #reap(nowMs: number): void {
    const { reconnectTimeoutMs, tombstoneTimeoutMs, getReconnectTimeoutMs } = this.#context.options;
    this.#reapAtMs = nowMs + REAP_INTERVAL_MS;
    for (const [name, { atMs }] of this.#early)
      if (nowMs - atMs > INTENT_TTL_MS) this.#early.delete(name);
    for (const [name, atMs] of this.#departedAtMs)
      if (nowMs - atMs > INTENT_TTL_MS) this.#departedAtMs.delete(name);
    for (const row of this.#rows.values()) {
      const gone = nowMs - row.goneMs;
      const over =
        (row.status === "failed" &&
          gone > (getReconnectTimeoutMs?.(row.tags) ?? reconnectTimeoutMs)) ||
        (row.status === "left" && (gone > tombstoneTimeoutMs || nowMs >= row.eraseAtMs));
      // A member that is still leaving keeps its row. The membership core considers it alive, and
      // would never report it as joined again.
      if (over) this.#erase(row, nowMs);
      else if (row.status === "left") this.#reapAtMs = Math.min(this.#reapAtMs, row.eraseAtMs);
    }
  }

  #recordDeparture(name: string, nowMs: number): void {
    if (this.#departedAtMs.size < MAX_BUFFERED_INTENTS) this.#departedAtMs.set(name, nowMs);
  }

  #erase(row: Row, nowMs: number): void {
    this.#rows.delete(row.name);
    this.#all = undefined;
    this.#recordDeparture(row.name, nowMs);
    this.#context.emit({ kind: "member", change: "reap", member: toSerfMember(row) });
    this.#context.emit({ kind: "forget", name: row.name });
  }

  /**
   * Periodically tries to reconnect to one failed member. Contacting one member at a time avoids a
   * connection storm when a partition heals.
   */
  #reconnect(nowMs: number): void {
    const { reconnectIntervalMs, random } = this.#context.options;
    const rows = [...this.#rows.values()];
    const failed = rows.filter(({ status }) => status === "failed");
    const hasRecentFailure = failed.some(({ goneMs }) => nowMs - goneMs < RECENT_FAILURE_MS);
    this.#reconnectAtMs =
      nowMs +
      (hasRecentFailure ? reconnectIntervalMs / RECENT_FAILURE_SPEEDUP : reconnectIntervalMs);
    const alive = Math.max(1, rows.filter(({ status }) => status === "alive").length);
    const chosen = failed[random(Math.max(1, failed.length))];
    if (chosen !== undefined && random(alive) < failed.length)
      this.#context.emit({ kind: "reconnect", member: toSerfMember(chosen) });
  }

  #newRow(name: string): Row {
    const row: Row = {
      name,
      member: undefined,
      tags: new Map(),
      status: "none",
      statusLTime: 0n,
      goneMs: 0,
      eraseAtMs: Number.POSITIVE_INFINITY,
      snapshot: undefined,
    };
    this.#rows.set(name, row);
    return row;
  }
}

const NO_BYTES = new Uint8Array();

/**
 * Returns a snapshot of the member. Reuses the object while the member is unchanged, so that
 * callers can detect changes by identity.
 */
function toSerfMember(row: Row): SerfMember {
  const { name, member, tags, status, statusLTime, goneMs, snapshot: reported } = row;
  const [ip, port, versions] = [member?.ip ?? NO_BYTES, member?.port ?? 0, member?.versions];
  const isUnchanged =
    reported?.tags === tags &&
    reported.status === status &&
    reported.statusLTime === statusLTime &&
    reported.goneMs === goneMs;
  if (isUnchanged && reported.ip === ip && reported.port === port && reported.versions === versions)
    return reported;
  row.snapshot = { name, ip, port, tags, status, statusLTime, versions, goneMs };
  return row.snapshot;
}
