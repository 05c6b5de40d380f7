import type { Clock, MonotonicMs } from "../../lib/platform/index.ts";
import type { Index, NodeId, Term } from "../../lib/util/ids.ts";
import type { Effect, RaftCore, RaftEvent } from "./core/index.ts";
import { TRACE_LATECOMERS_MS } from "./limits.ts";

/** How one entry went through the leader's log. Times are milliseconds since it was appended. */
export interface Trace {
  readonly index: Index;
  readonly term: Term;
  readonly bytes: number;
  /** How many entries were appended with it. */
  readonly batch: number;
  /** On this server's disk. */
  readonly syncedMs: number | undefined;
  /** When others were heard to have it on theirs, in that order. */
  readonly followers: readonly { readonly id: NodeId; readonly ms: number }[];
  readonly committedMs: number;
  readonly appliedMs: number;
}

interface Traced {
  readonly began: MonotonicMs;
  readonly index: Index;
  readonly term: Term;
  readonly bytes: number;
  readonly batch: number;
  readonly followers: { readonly id: NodeId; readonly ms: number }[];
  syncedMs?: number;
  committedMs?: number;
  appliedMs?: number;
}

/** Follows one entry at a time, and only while somebody wants to know: otherwise it costs a look at a flag for each event. */
export class Tracer {
  readonly #clock: Clock;
  readonly #core: RaftCore;
  readonly #appliedIndex: () => Index;
  #wanted: ((trace: Trace) => void)[] = [];
  #traced: Traced | undefined;

  constructor({ clock, core, appliedIndex }: { readonly clock: Clock; readonly core: RaftCore; readonly appliedIndex: () => Index }) {
    this.#clock = clock;
    this.#core = core;
    this.#appliedIndex = appliedIndex;
  }

  get isWanted(): boolean {
    return this.#wanted.length > 0;
  }

  /** Calls once, with the way of the next entry that is appended here. */
  next(told: (trace: Trace) => void): Disposable {
    this.#wanted.push(told);
    return {
      [Symbol.dispose]: () => {
        this.#wanted = this.#wanted.filter((each) => each !== told);
      },
    };
  }

  /** After an event was taken, with its effects. */
  look(event: RaftEvent, effects: readonly Effect[]): void {
    if (event.kind === "propose") this.#begin(event.commands, effects);
    this.progressed();
  }

  /** After anything that may have brought the entry on. */
  progressed(): void {
    const traced = this.#traced;
    if (traced === undefined) return;
    const { index, followers } = traced;
    const ms = this.#clock.now() - traced.began;
    const { peers, stableIndex, commitIndex, role, term } = this.#core;
    if (role !== "leader" || term !== traced.term) {
      this.#traced = undefined; // it may still be committed, by another leader
      return;
    }
    if (stableIndex >= index) traced.syncedMs ??= ms;
    for (const { id, matchIndex } of peers) if (matchIndex >= index && !followers.some((each) => each.id === id)) followers.push({ id, ms });
    if (commitIndex >= index) traced.committedMs ??= ms;
    if (this.#appliedIndex() >= index) traced.appliedMs ??= ms;
    const { committedMs, appliedMs } = traced;
    if (committedMs === undefined || appliedMs === undefined) return;
    const isComplete = traced.syncedMs !== undefined && followers.length >= peers.length;
    if (isComplete || ms - appliedMs > TRACE_LATECOMERS_MS) this.#end({ ...traced, syncedMs: traced.syncedMs, committedMs, appliedMs });
  }

  #begin(commands: readonly Uint8Array[], effects: readonly Effect[]): void {
    const accepted = effects.find((effect) => effect.kind === "accepted");
    if (this.#traced !== undefined || accepted === undefined) return;
    const { first: index, term } = accepted;
    this.#traced = { began: this.#clock.now(), index, term, bytes: commands[0]?.length ?? 0, batch: commands.length, followers: [] };
  }

  #end({ index, term, bytes, batch, syncedMs, followers, committedMs, appliedMs }: Trace): void {
    const wanted = this.#wanted;
    this.#wanted = [];
    this.#traced = undefined;
    for (const told of wanted) told({ index, term, bytes, batch, syncedMs, followers, committedMs, appliedMs });
  }
}
