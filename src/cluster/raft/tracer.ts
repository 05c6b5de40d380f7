import type { Clock, MonotonicMs } from "../../lib/platform/index.ts";
import type { LogIndex, NodeId, Term } from "../../lib/util/ids.ts";
import type { RaftCore, RaftEffect, RaftEvent } from "./core/index.ts";
import { TRACE_FOLLOWER_ACK_TIMEOUT_MS } from "./limits.ts";

/** Timing of one entry on the leader, in milliseconds since it was appended. */
export interface RaftEntryTrace {
  readonly index: LogIndex;
  readonly term: Term;
  readonly bytes: number;
  /** Number of entries in its batch. */
  readonly batch: number;
  /** Time until the leader persisted the entry. */
  readonly syncedMs: number | undefined;
  /** Time until each follower acknowledged the entry, in order of acknowledgment. */
  readonly followers: readonly { readonly id: NodeId; readonly ms: number }[];
  readonly committedMs: number;
  readonly appliedMs: number;
}

interface Traced {
  readonly startedAt: MonotonicMs;
  readonly index: LogIndex;
  readonly term: Term;
  readonly bytes: number;
  readonly batch: number;
  readonly followers: { readonly id: NodeId; readonly ms: number }[];
  syncedMs?: number;
  committedMs?: number;
  appliedMs?: number;
}

/** Traces one entry at a time, on request. When inactive, it costs one flag check per event. */
export class RaftEntryTracer {
  readonly #clock: Clock;
  readonly #core: RaftCore;
  readonly #appliedIndex: () => LogIndex;
  #listeners: ((trace: RaftEntryTrace) => void)[] = [];
  #traced: Traced | undefined;

  constructor({
    clock,
    core,
    appliedIndex,
  }: { readonly clock: Clock; readonly core: RaftCore; readonly appliedIndex: () => LogIndex }) {
    this.#clock = clock;
    this.#core = core;
    this.#appliedIndex = appliedIndex;
  }

  get isActive(): boolean {
    return this.#listeners.length > 0;
  }

  /** Calls the listener once with the trace of the next appended entry. */
  next(listener: (trace: RaftEntryTrace) => void): Disposable {
    this.#listeners.push(listener);
    return {
      [Symbol.dispose]: () => {
        this.#listeners = this.#listeners.filter((each) => each !== listener);
      },
    };
  }

  /** Observes an event and its effects. */
  observe(event: RaftEvent, effects: readonly RaftEffect[]): void {
    if (event.kind === "propose") this.#begin(event.commands, effects);
    this.progressed();
  }

  /** Records any progress that the traced entry has made since the last call. */
  progressed(): void {
    const traced = this.#traced;
    if (traced === undefined) return;
    const { index, followers } = traced;
    const ms = this.#clock.now() - traced.startedAt;
    const { peers, stableIndex, commitIndex, role, term } = this.#core;
    if (role !== "leader" || term !== traced.term) {
      this.#traced = undefined; // Abandon the trace. Another leader may still commit the entry.
      return;
    }
    if (stableIndex >= index) traced.syncedMs ??= ms;
    for (const { id, matchIndex } of peers)
      if (matchIndex >= index && !followers.some((each) => each.id === id))
        followers.push({ id, ms });
    if (commitIndex >= index) traced.committedMs ??= ms;
    if (this.#appliedIndex() >= index) traced.appliedMs ??= ms;
    const { committedMs, appliedMs } = traced;
    if (committedMs === undefined || appliedMs === undefined) return;
    const isComplete = traced.syncedMs !== undefined && followers.length >= peers.length;
    if (isComplete || ms - appliedMs > TRACE_FOLLOWER_ACK_TIMEOUT_MS)
      this.#end({ ...traced, syncedMs: traced.syncedMs, committedMs, appliedMs });
  }

  #begin(commands: readonly Uint8Array[], effects: readonly RaftEffect[]): void {
    const accepted = effects.find((effect) => effect.kind === "accepted");
    if (this.#traced !== undefined || accepted === undefined) return;
    const { first: index, term } = accepted;
    this.#traced = {
      startedAt: this.#clock.now(),
      index,
      term,
      bytes: commands[0]?.length ?? 0,
      batch: commands.length,
      followers: [],
    };
  }

  #end({
    index,
    term,
    bytes,
    batch,
    syncedMs,
    followers,
    committedMs,
    appliedMs,
  }: RaftEntryTrace): void {
    const listeners = this.#listeners;
    this.#listeners = [];
    this.#traced = undefined;
    for (const listener of listeners)
      listener({ index, term, bytes, batch, syncedMs, followers, committedMs, appliedMs });
  }
}
