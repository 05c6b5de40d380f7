import type { RaftConfigurationServer, RaftNode } from "../cluster/raft/index.ts";
import { type Platform, sleepUnlessAborted } from "../lib/platform/index.ts";
import { crashOnBug } from "../lib/util/assert.ts";
import { KvorumError } from "../lib/util/errors.ts";
import type { Scope } from "../lib/util/scope.ts";
import { LOG_VERSION, PREVIOUS_RELEASE, type ServerStats } from "../model/index.ts";
import { VERSION_POLL_MS } from "./limits.ts";
import { deriveEpochId, encodeCommand, type StateStore } from "./state/index.ts";
import { generateUuid } from "./uuid.ts";

const MIN_VERSION = PREVIOUS_RELEASE.logVersion;

interface LogVersionOptions {
  readonly raft: Pick<RaftNode, "status" | "readBarrier" | "propose">;
  readonly state: Pick<StateStore, "clusterVersion">;
  readonly platform: Pick<Platform, "clock" | "random" | "log">;
  readonly fetchStats: (server: RaftConfigurationServer) => Promise<ServerStats>;
}

/**
 * Raises the log version that the leader may write. The version is replicated and never decreases,
 * so features that are already in use stay available while a server is down.
 */
export class LogVersionTracker {
  readonly #options: LogVersionOptions;
  /** The version of a raise that is proposed but not applied, or 0. */
  #proposed = 0;
  #firstRaise: Promise<void> | undefined;

  constructor(options: LogVersionOptions) {
    this.#options = options;
  }

  /** The newest version that the leader may write, after `waitForMinimum`. */
  get common(): number {
    return Math.max(this.#options.state.clusterVersion, MIN_VERSION);
  }

  /** Whether the store has at least the previous release's version. */
  get hasMinimum(): boolean {
    return this.#options.state.clusterVersion >= MIN_VERSION;
  }

  /**
   * Raises a new store, or one of an old release, to at least the previous release's version. That
   * must precede any other write. Rejects with code `not-leader` if leadership is lost meanwhile.
   */
  async waitForMinimum(): Promise<void> {
    if (this.hasMinimum) return;
    this.#firstRaise ??= this.#raiseToMinimum().finally(() => {
      this.#firstRaise = undefined;
    });
    await this.#firstRaise;
  }

  /** Starts a leadership term, in which the version rises once all servers are upgraded. */
  async start(term: Scope): Promise<void> {
    const { clock, log } = this.#options.platform;
    await this.waitForMinimum();
    if (term.closed) return;
    term.spawn("cluster version", async (signal) => {
      while (!signal.aborted && this.common < LOG_VERSION) {
        await this.#raise().catch((error: unknown) => {
          crashOnBug(error);
          log.logger.named("server").debug("Failed to raise the cluster version", { error });
        });
        await sleepUnlessAborted(clock, VERSION_POLL_MS, signal);
      }
    });
  }

  /** Throws an error with code `conflict` if the server could not read this cluster's log. */
  checkCanJoin({ logVersion = 0, address }: Pick<ServerStats, "logVersion" | "address">): void {
    const required = Math.max(this.common, this.#proposed);
    if (logVersion >= required) return;
    throw new KvorumError(
      "conflict",
      `Cannot add server at "${address}": it runs an older version of Kvorum that cannot read this cluster's data ` +
        `(log version ${logVersion}, required ${required}). Upgrade it first`,
    );
  }

  async #raiseToMinimum(): Promise<void> {
    try {
      await this.#options.raft.readBarrier();
      if (!this.hasMinimum) await this.#raise();
    } catch (error) {
      if (!(error instanceof KvorumError) || error.code !== "leadership-lost") throw error;
      // Only the outcome of the raise is unknown. The writes that wait for it have had no effect.
      throw new KvorumError("not-leader", error.message, { cause: error });
    }
  }

  /**
   * Raises the cluster version to the lowest that the servers report now. Earlier responses are not
   * reused, because a server may have been downgraded.
   */
  async #raise(): Promise<void> {
    const { raft, state, platform, fetchStats } = this.#options;
    const { configuration, configurationIndex, peers, term } = raft.status();
    const stats = await Promise.all(
      configuration.servers.map((server) => fetchStats(server).catch(crashOnBug)),
    );
    const now = raft.status();
    // A removed server receives entries until it learns of its removal.
    const hasAskedAll =
      now.term === term &&
      now.configurationIndex === configurationIndex &&
      peers.every((peer) => configuration.servers.some(({ id }) => id === peer.id));
    const lowest = Math.min(LOG_VERSION, ...stats.map((one) => one?.logVersion ?? 0));
    const version = Math.max(MIN_VERSION, hasAskedAll ? lowest : 0);
    if (version <= state.clusterVersion) return;
    const body = { version, epoch: deriveEpochId(generateUuid(platform.random)) };
    this.#proposed = version;
    try {
      await raft.propose(encodeCommand({ type: "version.raise", body }, version));
    } finally {
      this.#proposed = 0;
    }
    platform.log.logger.named("server").info("Cluster version raised", { version });
  }
}
