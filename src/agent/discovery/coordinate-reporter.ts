import { type Logger, type Platform, RecurringTask } from "../../lib/platform/index.ts";
import type { Coordinate } from "../../lib/util/net/network-coordinate.ts";
import type { RpcBackend } from "../../model/index.ts";

export interface CoordinateReporterOptions {
  readonly nodeName: string;
  /** Returns this node's network coordinate in the LAN gossip pool. */
  readonly coordinate: () => Coordinate | undefined;
  /** Returns the size of the LAN pool. */
  readonly members: () => number;
  /** Minimum interval between a node's updates (`sync_coordinate_interval_min`). */
  readonly intervalMinMs: number;
  /** Target number of updates per second across the whole pool (`sync_coordinate_rate_target`). */
  readonly ratePerSecond: number;
  readonly backend: Pick<RpcBackend, "call">;
  readonly platform: Pick<Platform, "clock" | "random" | "jobs">;
  readonly logger: Logger;
}

/**
 * Periodically sends this node's network coordinate to the servers. The `near` query parameter and
 * the `rtt` command use these coordinates.
 */
export class CoordinateReporter implements Disposable {
  readonly #options: CoordinateReporterOptions;
  readonly #task: RecurringTask;

  constructor(options: CoordinateReporterOptions) {
    const { platform, logger } = options;
    this.#options = options;
    this.#task = new RecurringTask({
      clock: platform.clock,
      job: platform.jobs.add({ name: "coordinate update" }),
      run: () => this.#report(),
      pauseMs: () => this.#choosePauseMs(),
      failed: (error) => logger.warn("Failed to update the network coordinate", { error }),
    });
    this.#task.next(this.#choosePauseMs());
  }

  [Symbol.dispose](): void {
    this.#task[Symbol.dispose]();
  }

  /** Returns one to two intervals, to spread out nodes that started together. */
  #choosePauseMs(): number {
    const { platform, members, intervalMinMs, ratePerSecond } = this.#options;
    const interval = Math.max(intervalMinMs, Math.ceil((members() / ratePerSecond) * 1_000));
    return interval + platform.random.int(interval);
  }

  async #report(): Promise<void> {
    const { nodeName, coordinate, backend } = this.#options;
    const coord = coordinate();
    if (coord === undefined) return;
    await backend.call("Coordinate.Update", {
      update: { node: nodeName, segment: "", coord },
      options: { datacenter: "", token: "" },
    });
  }
}
