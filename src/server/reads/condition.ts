import type { ServerContext } from "../context.ts";
import { isAwaitingSnapshot } from "../leader/initial-snapshot.ts";
import type { ReplicaStatus, ServerCondition } from "./decide.ts";

/** The condition of a running server. Each fact is computed on demand, since a read needs few. */
export class LiveServerCondition implements ServerCondition {
  readonly #context: ServerContext;
  /** The end of the log at startup. */
  readonly #replayEndIndex: number;
  #hasCaughtUp = false;

  constructor(context: ServerContext) {
    this.#context = context;
    this.#replayEndIndex = context.raft.status().lastLogIndex;
  }

  get replica(): ReplicaStatus {
    const { raft } = this.#context;
    const { fault } = raft;
    if (fault?.kind === "replaced" || isAwaitingSnapshot(this.#context)) return "withheld";
    if (fault !== undefined) return "damaged";
    if (this.hasCaughtUp) return "complete";
    return raft.status().appliedIndex === 0 ? "empty" : "partial";
  }

  /** Whether this server has applied the log that it had at startup, or received when it joined. */
  get hasCaughtUp(): boolean {
    if (this.#hasCaughtUp) return true;
    const { appliedIndex, catchUpIndex, lastLogIndex } = this.#context.raft.status();
    const wantedIndex = Math.max(1, catchUpIndex, Math.min(this.#replayEndIndex, lastLogIndex));
    this.#hasCaughtUp = appliedIndex >= wantedIndex;
    return this.#hasCaughtUp;
  }

  /** Whether this server is catching up, which it can do only with a leader. */
  get isReplaying(): boolean {
    return !this.hasCaughtUp && this.knowsLeader;
  }

  get epoch(): string {
    return this.#context.state.epoch;
  }

  get earlierEpochs(): readonly string[] {
    return this.#context.state.earlierEpochs;
  }

  get isLeader(): boolean {
    return this.#context.leadership.isLeader;
  }

  get knowsLeader(): boolean {
    return this.isLeader || this.#context.leadership.view.leader !== undefined;
  }

  /** The age of the data, or the largest safe integer if it has not been current since the start. */
  get lastContactMs(): number {
    return Math.floor(this.#context.raft.dataAgeMs ?? Number.MAX_SAFE_INTEGER);
  }

  get holdsLease(): boolean {
    return this.#context.raft.holdsLease();
  }

  /** A long command can take seconds, so only the reads whose floor requires it wait for it. */
  get hasBacklog(): boolean {
    const { raft, state } = this.#context;
    return raft.hasUnappliedEntries && !state.isApplying;
  }

  hasApplied(index: number): boolean {
    const { state, raft } = this.#context;
    // The state does not count Raft's own entries, unless it was loaded from a snapshot.
    return state.lastIndex >= index || raft.status().appliedIndex >= state.toLogIndex(index);
  }

  mayReplayToken(secret: string): boolean {
    if (this.hasCaughtUp || this.#replayEndIndex === 0) return false;
    return this.#context.access.tokens.isUnknown(secret);
  }
}
