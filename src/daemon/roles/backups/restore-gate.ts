import { env } from "node:process";
import type { RaftNode } from "../../../cluster/raft/index.ts";
import { sleepUnlessAborted, waitAtMost } from "../../../lib/platform/index.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import { getErrorMessage, ignoreNotFound } from "../../../lib/util/errors.ts";
import type { Scope } from "../../../lib/util/scope.ts";
import type { NodeOptions } from "../options.ts";

const RETRY_INTERVAL_MS = 2_000;
/** The server starts after this time, even if the destination has not responded. */
const STARTUP_WAIT_MS = 3_000;

/**
 * Keeps an empty server from forming a cluster until it knows that its destination is in place and
 * holds no backups. A new cluster would tell the surviving clients that the store is empty. A new
 * swarm has no such clients, because it has a new CA. The server can always join a cluster.
 */
export class RestoreGate {
  readonly #options: NodeOptions;
  readonly #raft: RaftNode;
  #isClosed: boolean;

  constructor(options: NodeOptions, raft: RaftNode) {
    const { backup, migration } = options.config;
    this.#options = options;
    this.#raft = raft;
    const isExempt = migration.snapshot !== "" || options.identity !== undefined;
    this.#isClosed = backup.directory !== "" && this.#isEmpty() && !isExempt;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Calls `bootstrap` unless there are backups. A slow search continues in the background. */
  async runWhenOpen(scope: Scope, bootstrap: () => Promise<void>): Promise<void> {
    if (!this.isClosed) return bootstrap();
    const { signal } = scope;
    const done = this.#searchUntilKnown(signal).then(async () => {
      if (!this.isClosed && !signal.aborted) await bootstrap();
    });
    scope.spawn("search for backups", () => done);
    await waitAtMost(this.#options.platform.clock, STARTUP_WAIT_MS, done);
  }

  #isEmpty(): boolean {
    return this.#raft.status().lastLogIndex === 0 && this.#raft.fault === undefined;
  }

  async #searchUntilKnown(signal: AbortSignal): Promise<void> {
    const { clock, jobs, log } = this.#options.platform;
    using job = jobs.add({ name: "search for backups", problem: "backup-failing", graceMs: 0 });
    let logged = "";
    while (!signal.aborted && this.#isEmpty()) {
      try {
        return await job.run(() => this.#search(signal));
      } catch (error) {
        crashOnBug(error);
        const message = getErrorMessage(error);
        if (message !== logged)
          log.logger.warn(
            "This server is empty, and forms no cluster until it can check for backups",
            { error },
          );
        logged = message;
      }
      await sleepUnlessAborted(clock, RETRY_INTERVAL_MS, signal);
    }
  }

  async #search(signal: AbortSignal): Promise<void> {
    const { config, platform } = this.#options;
    const { directory } = config.backup;
    const { listBackups, openDestination, requireMarker } = await import("../../backup/index.ts");
    const destination = await openDestination(directory, { platform, env, signal });
    const found = (await listBackups(destination).catch(ignoreNotFound)) ?? [];
    if (found.length === 0) await requireMarker(destination, config.datacenter);
    const hasBackups = found.some(({ datacenter }) => datacenter === config.datacenter);
    this.#isClosed = hasBackups;
    if (hasBackups)
      platform.log.logger.warn(
        "This server is empty but has backups, so it only joins an existing cluster. To restore them, " +
          "run `kvorum recover`. To start empty, move them away",
        { directory },
      );
  }
}
