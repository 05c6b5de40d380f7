import type { RaftNode } from "../cluster/raft/index.ts";
import type { Clock } from "../lib/platform/index.ts";
import type { MethodRequest } from "../model/index.ts";
import { BOOTSTRAP_VOTE_TTL_MS } from "./limits.ts";

/**
 * Tracks which bootstrap coordinator this server has promised to follow. Each server makes only one
 * promise at a time, so servers that disagree about the membership cannot bootstrap two clusters.
 */
export class BootstrapVoteTracker {
  readonly #raft: RaftNode;
  readonly #clock: Clock;
  #promise:
    | { readonly founder: string; readonly servers: string; readonly untilMs: number }
    | undefined;

  constructor(raft: RaftNode, clock: Clock) {
    this.#raft = raft;
    this.#clock = clock;
  }

  /**
   * Promises to bootstrap only with the requesting coordinator. Returns an empty string on success,
   * or the reason for rejection.
   */
  requestPromise({ founder, servers }: MethodRequest<"Status.Pledge">): string {
    const { id, lastLogIndex, snapshotIndex } = this.#raft.status();
    const wanted = [...servers].sort().join();
    const now = this.#clock.now();
    if (lastLogIndex > 0 || snapshotIndex > 0) return "it has a log already";
    if (!servers.includes(id)) return "it is not among those servers";
    if (
      this.#promise !== undefined &&
      this.#promise.untilMs > now &&
      (this.#promise.founder !== founder || this.#promise.servers !== wanted)
    )
      return `it has already agreed to bootstrap with server "${this.#promise.founder}"`;
    this.#promise = { founder, servers: wanted, untilMs: now + BOOTSTRAP_VOTE_TTL_MS };
    return "";
  }
}
