import type { RaftNode } from "../cluster/raft/index.ts";
import { KvorumError } from "../lib/util/errors.ts";
import type { ServerStats } from "../model/index.ts";
import { FIRST_EXPLICIT_LOG_VERSION, LOG_VERSION, type StateStore } from "./state/index.ts";

/**
 * Tracks the log format version that the leader may write. The version is replicated and never
 * decreases, so features that are already in use stay available while a server is down.
 */
export class LogVersionTracker implements Disposable {
  readonly #state: Pick<StateStore, "clusterVersion">;
  readonly #subscription: Disposable;
  /**
   * The lowest log version among the servers, as of the last poll in which all of them responded.
   */
  #reported = 0;
  #negotiation: Promise<void> | undefined;
  #endNegotiation: () => void = () => undefined;

  constructor(
    raft: Pick<RaftNode, "status" | "onLeadership">,
    state: Pick<StateStore, "clusterVersion">,
  ) {
    this.#state = state;
    const reset = (): void => {
      // Discard the result of the last version poll. A server may have been downgraded since this
      // server was last the leader.
      this.#reported = 0;
      this.endNegotiation();
      if (raft.status().role !== "leader" || state.clusterVersion >= LOG_VERSION) return;
      this.#negotiation = new Promise((resolve) => {
        this.#endNegotiation = resolve;
      });
    };
    this.#subscription = raft.onLeadership(reset);
    reset();
  }

  /** The newest version that the leader may write now. */
  get common(): number {
    // Use a new cluster version only after the log entry that raises it has been applied. That
    // entry upgrades each server's data format, so it must precede any data in the new format.
    const impliedVersion = Math.min(this.#reported, FIRST_EXPLICIT_LOG_VERSION - 1);
    return Math.max(this.#state.clusterVersion, impliedVersion);
  }

  /**
   * A promise that stays pending until a new leader has polled the servers for their versions.
   * Until then, the leader's writable log version may still increase.
   */
  get negotiation(): Promise<void> | undefined {
    return this.#negotiation;
  }

  /** Records that every server in the current Raft configuration supports log version `version`. */
  setReported(version: number): void {
    this.#reported = version;
  }

  endNegotiation(): void {
    this.#negotiation = undefined;
    this.#endNegotiation();
  }

  /** Throws an error with code `conflict` if the server could not read this cluster's log. */
  checkCanJoin({ logVersion = 0, address }: Pick<ServerStats, "logVersion" | "address">): void {
    const required = Math.max(this.#state.clusterVersion, this.#reported);
    if (logVersion >= required) return;
    throw new KvorumError(
      "conflict",
      `Cannot add server at "${address}": it runs an older version of Kvorum that cannot read this cluster's data ` +
        `(log version ${logVersion}, required ${required}). Upgrade it first`,
    );
  }

  [Symbol.dispose](): void {
    this.#subscription[Symbol.dispose]();
    this.endNegotiation();
  }
}
