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
/** The delay after a failure, which is long because each attempt writes a snapshot. */
const FINALIZE_RETRY_MS = 15_000;
const FINALIZE_TIMEOUT_MS = 600_000;

interface LogVersionOptions {
  readonly raft: Pick<RaftNode, "status" | "readBarrier" | "propose">;
  readonly state: Pick<StateStore, "clusterVersion" | "tables">;
  readonly platform: Pick<Platform, "clock" | "random" | "log" | "jobs">;
  readonly fetchStats: (server: RaftConfigurationServer) => Promise<ServerStats>;
  /** Reports whether the upgrade is held, or a failed server was removed and may still return. */
  readonly isPostponed: () => boolean;
  /** Saves a snapshot in the current format, before the version rises. */
  readonly saveSnapshot: ((signal: AbortSignal) => Promise<void>) | undefined;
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
    const { clock, log, jobs } = this.#options.platform;
    await this.waitForMinimum();
    if (term.closed) return;
    term.spawn("cluster version", async (signal) => {
      using job = jobs.add({ name: "upgrade finalization", timeoutMs: FINALIZE_TIMEOUT_MS });
      while (!signal.aborted && this.common < LOG_VERSION) {
        let pauseMs = VERSION_POLL_MS;
        await job
          .run(() => this.#finalize(signal))
          .catch((error: unknown) => {
            crashOnBug(error);
            pauseMs = FINALIZE_RETRY_MS;
            if (!signal.aborted)
              log.logger.named("server").warn("Failed to finalize the upgrade", { error });
          });
        await sleepUnlessAborted(clock, pauseMs, signal);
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
      if (this.hasMinimum) return;
      const canFinalize = await this.#pollServers();
      const isNewCluster = this.#isStoreUnused() && canFinalize();
      await this.#raise(isNewCluster ? LOG_VERSION : MIN_VERSION);
    } catch (error) {
      if (!(error instanceof KvorumError) || error.code !== "leadership-lost") throw error;
      // Only the outcome of the raise is unknown. The writes that wait for it have had no effect.
      throw new KvorumError("not-leader", error.message, { cause: error });
    }
  }

  /** Reports whether the store has never had a node or a key. */
  #isStoreUnused(): boolean {
    return this.#options.state.tables.indexOf("nodes", "kvs") === 0;
  }

  /** Saves a snapshot and raises the cluster to this build's version, if that is allowed now. */
  async #finalize(signal: AbortSignal): Promise<void> {
    const canStart = await this.#pollServers();
    if (!canStart()) return;
    if (!this.#isStoreUnused()) await this.#options.saveSnapshot?.(signal);
    const canFinish = await this.#pollServers();
    if (canFinish() && !signal.aborted) await this.#raise(LOG_VERSION);
  }

  /**
   * Queries the servers' versions. Earlier responses are not reused, because a server may have been
   * downgraded. Returns a function that reports whether the upgrade may be finalized. The caller
   * must not yield between that check and the raise, because an older server could join.
   */
  async #pollServers(): Promise<() => boolean> {
    const { raft, fetchStats, isPostponed } = this.#options;
    if (isPostponed()) return () => false;
    const { configuration, configurationIndex, peers, term } = raft.status();
    const stats = await Promise.all(
      configuration.servers.map((server) => fetchStats(server).catch(crashOnBug)),
    );
    const areAllUpgraded = stats.every((one) => (one?.logVersion ?? 0) >= LOG_VERSION);
    return () => {
      const now = raft.status();
      // A removed server receives entries until it learns of its removal.
      const hasAskedAll =
        now.term === term &&
        now.configurationIndex === configurationIndex &&
        peers.every((peer) => configuration.servers.some(({ id }) => id === peer.id));
      return hasAskedAll && areAllUpgraded && !isPostponed();
    };
  }

  async #raise(version: number): Promise<void> {
    const { raft, state, platform } = this.#options;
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
