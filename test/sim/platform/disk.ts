import { KvorumError } from "../../../src/lib/util/errors.ts";
import type { SimProcess } from "../engine/process.ts";
import type { SimRandom } from "../engine/random.ts";
import type { FaultProfile } from "../fault-profile.ts";

/** Simulated latency and failure state of one server's disk. Survives restarts. */
export class SimDisk {
  readonly random: SimRandom;
  weather: FaultProfile;
  /** Additional latency of each write while the disk is slow. */
  slowMs = 0;
  full = false;

  constructor(random: SimRandom, weather: FaultProfile) {
    this.random = random;
    this.weather = weather;
  }

  /**
   * Simulates a synced write and calls `done` on completion, unless the process dies first. Rejects
   * with code `disk` if the disk is full.
   */
  write(process: SimProcess, done: () => void): Promise<void> {
    const ms = this.random.between(...this.weather.syncMs) + this.slowMs;
    return new Promise((resolve, reject) => {
      process.schedule(ms, "io", () => {
        if (this.full)
          return reject(new KvorumError("disk", "Cannot write: no space left on device"));
        done();
        resolve();
      });
    });
  }

  /** Simulates the latency of a read or an unsynced write. */
  touch(process: SimProcess): Promise<void> {
    return new Promise(
      (resolve) => void process.schedule(this.random.between(0.01, 0.1), "io", resolve),
    );
  }
}
