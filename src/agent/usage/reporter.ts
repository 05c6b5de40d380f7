import type { Clock, Logger } from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { getErrorMessage } from "../../lib/util/errors.ts";
import {
  type NodeSample,
  type NodeUsageBuffer,
  type RpcBackend,
  USAGE_BACKFILL_BATCH_SIZE,
} from "../../model/index.ts";

export interface UsageReporterOptions {
  readonly agentId: string;
  readonly node: string;
  /** The RPC backend. It must authenticate with the agent's own ACL token. */
  readonly backend: Pick<RpcBackend, "call">;
  readonly clock: Pick<Clock, "now">;
  readonly logger: Logger;
}

const WRITE = { datacenter: "", token: "" } as const;

/**
 * Sends usage samples to the leader, with at most one request in flight. Also backfills the node's
 * usage history if the leader is missing samples.
 */
export class UsageReporter {
  readonly #options: UsageReporterOptions;
  readonly #log: NodeUsageBuffer;
  #isSending = false;
  #leaderHasGap = false;

  constructor(options: UsageReporterOptions, log: NodeUsageBuffer) {
    this.#options = options;
    this.#log = log;
  }

  /**
   * Sends a sample to the leader. If a request is already in flight, the sample is skipped and sent
   * later in a backfill.
   */
  async send(sample: NodeSample): Promise<void> {
    if (this.#isSending) {
      this.#leaderHasGap = true;
      return;
    }
    const { agentId, node, backend, logger } = this.#options;
    this.#isSending = true;
    try {
      const result = await backend.call("Usage.Report", { agentId, node, sample, options: WRITE });
      if (result.needsHistory || this.#leaderHasGap) await this.#backfill();
    } catch (error) {
      crashOnBug(error);
      this.#leaderHasGap = true;
      // This is expected during an election, and while the leader runs an older version.
      logger.debug("Failed to report resource usage", { error: getErrorMessage(error) });
    } finally {
      this.#isSending = false;
    }
  }

  async #backfill(): Promise<void> {
    const { agentId, node, backend, clock } = this.#options;
    this.#leaderHasGap = false;
    const tasks = [...this.#log.tasks.values()];
    do {
      const backfill = this.#log.encode(clock.now(), tasks.splice(0, USAGE_BACKFILL_BATCH_SIZE));
      await backend.call("Usage.Backfill", { agentId, node, backfill, options: WRITE });
    } while (tasks.length > 0);
  }
}
