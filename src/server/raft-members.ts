import type { RaftNode } from "../cluster/raft/index.ts";
import type { Clock } from "../lib/platform/index.ts";
import { CONSUL_VERSION } from "../model/index.ts";
import type { Member } from "./interfaces.ts";
import type { LeadershipTracker } from "./leadership.ts";
import type { StateStore } from "./state/index.ts";

/**
 * Derives members from the Raft configuration. The leader determines their status from the last
 * contact. Followers use the status that the leader recorded in the catalog.
 */
export class RaftMemberList {
  readonly #raft: RaftNode;
  readonly #state: StateStore;
  readonly #leadership: LeadershipTracker;
  readonly #clock: Clock;
  readonly #failedAfterMs: number;
  #term = -1;
  #leadingSince = 0;

  constructor(options: {
    readonly raft: RaftNode;
    readonly state: StateStore;
    readonly leadership: LeadershipTracker;
    readonly clock: Clock;
    readonly failedAfterMs: number;
  }) {
    this.#raft = options.raft;
    this.#state = options.state;
    this.#leadership = options.leadership;
    this.#clock = options.clock;
    this.#failedAfterMs = options.failedAfterMs;
  }

  members(): readonly Member[] {
    const status = this.#raft.status();
    if (status.term !== this.#term) {
      this.#term = status.term;
      this.#leadingSince = this.#clock.now();
    }
    const contact = new Map(status.peers.map((peer) => [peer.id, peer.lastContactMs]));
    return status.configuration.servers.map((server) => {
      const silentMs =
        server.id === status.id
          ? 0
          : this.#leadership.isLeader
            ? this.#timeSinceContact(contact.get(server.id))
            : this.#timeSinceContactFromCatalog(server.name);
      const failedForMs = silentMs - this.#failedAfterMs;
      const { id, name, address } = server;
      const voter = server.suffrage === "voter";
      return {
        id,
        name,
        address,
        server: true,
        status: failedForMs > 0 ? "failed" : "alive",
        voter,
        failedAtMs: failedForMs > 0 ? this.#clock.now() - failedForMs : 0,
        version: CONSUL_VERSION,
        expect: 0,
        bootstrap: false,
      };
    });
  }

  /**
   * Returns the time since the last contact, or since this term began if the server has not
   * responded yet.
   */
  #timeSinceContact(lastContactMs: number | undefined): number {
    return lastContactMs ?? this.#clock.now() - this.#leadingSince;
  }

  #timeSinceContactFromCatalog(name: string): number {
    const health = this.#state.health
      .node(name)
      .value.find((check) => check.checkId === "serfHealth");
    return health?.status === "critical" ? this.#failedAfterMs + 1 : 0;
  }
}
