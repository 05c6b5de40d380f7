import type { DataEncryption } from "../../cluster/storage/index.ts";
import {
  ADMISSION_RETRY_MS,
  CATCH_UP_POLL_INTERVAL_MS,
  CATCH_UP_TIMEOUT_MS,
} from "../../daemon/lifecycle/limits.ts";
import type { RunningServer } from "../../daemon/roles/index.ts";
import { type Clock, type Logger, sleepUnlessAborted } from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { watchWorkloadTables } from "../orchestrator/index.ts";
import { fetchTrustedCas } from "./node/node-calls.ts";

export interface AutolockOptions {
  readonly agent: RunningServer;
  readonly encryption: DataEncryption;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Aborts when the agent stops. */
  readonly signal: AbortSignal;
}

/** Keeps a manager's data directory protected by the cluster's current unlock key. */
export class AutolockManager implements Disposable {
  readonly #options: AutolockOptions;
  readonly #subscription: Disposable;
  /**
   * Whether this server has caught up with the leader. While the server is still replaying the Raft
   * log, its state may contain an old unlock key that the operator has discarded.
   */
  #caughtUp = false;

  constructor(options: AutolockOptions) {
    this.#options = options;
    this.#subscription = watchWorkloadTables(options.agent.state, ["clusters"], () => {
      if (this.#caughtUp) void this.#apply();
    });
  }

  /**
   * Starts tracking the cluster's unlock key. Retries until a leader responds or the agent stops.
   */
  async follow(): Promise<void> {
    const { clock, signal } = this.#options;
    while (!signal.aborted && !(await this.sync()))
      await sleepUnlessAborted(clock, ADMISSION_RETRY_MS, signal);
  }

  /**
   * Waits until this server has the leader's current unlock key and has applied it to the data
   * directory. Returns false if it could not catch up with a leader. Disk errors are logged.
   */
  async sync(): Promise<boolean> {
    const { agent, clock, signal } = this.#options;
    try {
      // Fetch the CAs only to learn the index of the cluster record, which also stores the unlock
      // key.
      const { meta } = await fetchTrustedCas(agent.ownBackend, { minIndex: 0, signal });
      for (
        const deadline = clock.now() + CATCH_UP_TIMEOUT_MS;
        agent.state.lastIndex < meta.index;
      ) {
        if (signal.aborted || clock.now() > deadline) return false;
        await sleepUnlessAborted(clock, CATCH_UP_POLL_INTERVAL_MS, signal);
      }
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      return false;
    }
    this.#caughtUp = true;
    await this.#apply();
    return true;
  }

  [Symbol.dispose](): void {
    this.#subscription[Symbol.dispose]();
  }

  async #apply(): Promise<void> {
    const { agent, encryption, logger, signal } = this.#options;
    const { cluster } = agent.state.workloads.view();
    if (cluster !== undefined && !signal.aborted)
      await setUnlockKey(encryption, cluster.unlockKey, logger);
  }
}

/**
 * Applies an unlock key, or disables autolock if the key is empty. Errors are logged rather than
 * thrown.
 */
export async function setUnlockKey(
  encryption: DataEncryption,
  key: string,
  logger: Logger,
): Promise<void> {
  try {
    await encryption.autolock(key);
  } catch (error) {
    crashOnBug(error);
    logger.error(
      "Failed to change the key of the data directory; it still opens with the previous key",
      { error },
    );
  }
}
