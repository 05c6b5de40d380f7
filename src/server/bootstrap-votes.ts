import type { RaftNode } from "../cluster/raft/index.ts";
import type { Clock } from "../lib/platform/index.ts";
import type { MethodRequest } from "../model/index.ts";
import type { Member } from "./interfaces.ts";
import { BOOTSTRAP_VOTE_TTL_MS } from "./limits.ts";

/** What a server knows about the others, which the coordinator may not know yet. */
interface OwnView {
  readonly awaitsFirstJoin: () => boolean;
  readonly listServers: () => readonly Pick<Member, "id" | "name" | "status">[];
}

/**
 * Tracks which bootstrap coordinator this server has promised to follow. Each server makes only one
 * promise at a time, so servers that disagree about the membership cannot bootstrap two clusters.
 */
export class BootstrapVoteTracker {
  readonly #raft: RaftNode;
  readonly #clock: Clock;
  readonly #view: OwnView;
  #promise:
    | { readonly founder: string; readonly servers: string; readonly untilMs: number }
    | undefined;

  constructor(raft: RaftNode, clock: Clock, view: OwnView) {
    this.#raft = raft;
    this.#clock = clock;
    this.#view = view;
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
    if (this.#view.awaitsFirstJoin()) return "its first attempt to join has not ended";
    const omitted = this.#view
      .listServers()
      .find((server) => server.status === "alive" && !servers.includes(server.id));
    if (omitted !== undefined) return `it also knows the server "${omitted.name}"`;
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
