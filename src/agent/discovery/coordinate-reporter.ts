import type { Clock, Logger, RandomSource } from "../../lib/platform/index.ts";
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
  readonly platform: { readonly clock: Clock; readonly random: RandomSource };
  readonly logger: Logger;
}

/**
 * Periodically sends this node's network coordinate to the servers. The `near` query parameter and
 * the `rtt` command use these coordinates.
 */
export class CoordinateReporter implements Disposable {
  readonly #options: CoordinateReporterOptions;
  #timer: Disposable | undefined;
  #stopped = false;

  constructor(options: CoordinateReporterOptions) {
    this.#options = options;
    this.#scheduleNext();
  }

  [Symbol.dispose](): void {
    this.#stopped = true;
    this.#timer?.[Symbol.dispose]();
  }

  /**
   * Schedules the next update after one to two intervals, to spread out nodes that started
   * together.
   */
  #scheduleNext(): void {
    if (this.#stopped) return;
    const { platform, members, intervalMinMs, ratePerSecond } = this.#options;
    const interval = Math.max(intervalMinMs, Math.ceil((members() / ratePerSecond) * 1_000));
    this.#timer = platform.clock.after(
      interval + platform.random.int(interval),
      () => void this.#report().finally(() => this.#scheduleNext()),
    );
  }

  async #report(): Promise<void> {
    const { nodeName, coordinate, backend, logger } = this.#options;
    const coord = coordinate();
    if (coord === undefined) return;
    try {
      await backend.call("Coordinate.Update", {
        update: { node: nodeName, segment: "", coord },
        options: { datacenter: "", token: "" },
      });
    } catch (error) {
      logger.warn("Failed to update the network coordinate", { error });
    }
  }
}
