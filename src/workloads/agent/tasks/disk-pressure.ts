import {
  type Clock,
  type DiskSpace,
  type FileSystem,
  type Gauge,
  type JobSupervisor,
  type Logger,
  type Metrics,
  sleepUnlessAborted,
} from "../../../lib/platform/index.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import type { Scope } from "../../../lib/util/scope.ts";
import {
  DISK_CHECK_INTERVAL_MS,
  DISK_RESERVE_MAX_BYTES,
  DISK_RESERVE_RATIO,
  IMAGE_REMOVAL_INTERVAL_MS,
  IMAGE_REMOVAL_RESERVES,
  PRESSURE_END_RESERVES,
} from "./limits.ts";

export interface DiskPressureMonitorOptions {
  readonly clock: Clock;
  readonly jobs: JobSupervisor;
  readonly logger: Logger;
  readonly metrics: Metrics;
  readonly files: Pick<FileSystem, "space">;
  /** The agent's directory for task state, which also holds the output of processes. */
  readonly directory: string;
  /** Resolves once the first attempt to reach the engine has ended. */
  readonly ready: Promise<void> | undefined;
  /** Returns the engine's data directories, if they are known and on this machine. */
  listEngineDirectories(): Promise<readonly string[]>;
  /** Removes unused images for as long as `isNeeded` resolves with true. */
  removeImages(isNeeded: () => Promise<boolean>): Promise<void>;
  onChange(): void;
}

/** Watches the file systems that tasks fill, and removes unused images before they are full. */
export class DiskPressureMonitor {
  readonly #options: DiskPressureMonitorOptions;
  readonly #gauge: Gauge;
  #pressure: string | undefined;

  constructor(scope: Scope, options: DiskPressureMonitorOptions) {
    const { clock, metrics } = options;
    this.#options = options;
    this.#gauge = metrics.gauge("node.disk.pressure", "1 if the node has no room for new tasks");
    this.#gauge.set(0);
    scope.spawn("disk pressure", async (signal) => {
      await options.ready;
      const job = options.jobs.add({ name: "disk space check", signal });
      let removeAt = 0;
      while (!signal.aborted) {
        // Removal can take minutes, so the scheduler must learn of the shortage first.
        await job
          .run(() => this.#measure())
          .catch((error: unknown) => {
            crashOnBug(error);
            options.logger.warn("Failed to measure the free disk space", { error });
          });
        if (clock.now() >= removeAt && (await this.#isEngineDiskFilling())) {
          await this.#removeImages(signal);
          removeAt = clock.now() + IMAGE_REMOVAL_INTERVAL_MS;
        }
        await sleepUnlessAborted(clock, DISK_CHECK_INTERVAL_MS, signal);
      }
    });
  }

  /** Describes the shortage, if there is one. The text is stable, because the store holds it. */
  get pressure(): string | undefined {
    return this.#pressure;
  }

  async #measure(): Promise<void> {
    const { files, directory, listEngineDirectories, logger, onChange } = this.#options;
    const reserves = this.#pressure === undefined ? 1 : PRESSURE_END_RESERVES;
    let pressure: string | undefined;
    for (const path of [...(await listEngineDirectories()), directory]) {
      const space = await files.space(path);
      if (space === undefined || space.freeBytes >= reserves * getReserveBytes(space)) continue;
      const mebibytes = Math.ceil((PRESSURE_END_RESERVES * getReserveBytes(space)) / 2 ** 20);
      pressure ??= `the file system of ${path} is nearly full, and needs ${mebibytes} MiB free`;
    }
    if (pressure === this.#pressure) return;
    this.#pressure = pressure;
    this.#gauge.set(pressure === undefined ? 0 : 1);
    if (pressure === undefined) logger.info("This node has room for new tasks again");
    else logger.warn("This node has no room for new tasks", { reason: pressure });
    onChange();
  }

  async #isEngineDiskFilling(): Promise<boolean> {
    for (const path of await this.#options.listEngineDirectories()) {
      const space = await this.#options.files.space(path);
      if (space && space.freeBytes < IMAGE_REMOVAL_RESERVES * getReserveBytes(space)) return true;
    }
    return false;
  }

  async #removeImages(signal: AbortSignal): Promise<void> {
    try {
      await this.#options.removeImages(async () => !signal.aborted && this.#isEngineDiskFilling());
    } catch (error) {
      crashOnBug(error);
      if (!signal.aborted) this.#options.logger.warn("Cannot remove unused images", { error });
    }
  }
}

export function getReserveBytes({ capacityBytes }: DiskSpace): number {
  return Math.min(capacityBytes * DISK_RESERVE_RATIO, DISK_RESERVE_MAX_BYTES);
}
