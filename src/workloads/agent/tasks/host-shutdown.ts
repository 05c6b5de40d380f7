import {
  BOOT_ID_PATH,
  type Clock,
  type FileSystem,
  type ProcessRunner,
} from "../../../lib/platform/index.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import { explain } from "../../../model/index.ts";
import type { TaskExit } from "./interfaces.ts";
import { HOST_STATE_CACHE_MS, HOST_STATE_TIMEOUT_MS } from "./limits.ts";

/** What the operating system says about its own startup and shutdown. */
export interface HostProbe {
  /** Returns an ID that changes with every boot, or an empty string if there is none. */
  getBootId(): Promise<string>;
  isShuttingDown(): Promise<boolean>;
}

/**
 * Tells the exits that a shutdown of the host causes from task failures. The agent either sees the
 * engine stop its containers during the shutdown, or finds the tasks gone after the next boot.
 */
export class HostShutdownTracker {
  readonly #probe: HostProbe;
  readonly #files: FileSystem;
  readonly #path: string;
  readonly #clock: Pick<Clock, "now">;
  #hasRebooted = false;
  #isShuttingDown = false;
  #check: { readonly startedAt: number; readonly result: Promise<boolean> } | undefined;

  /** `path` is the file that holds the boot ID of the agent's last run. */
  constructor(options: {
    readonly probe: HostProbe;
    readonly files: FileSystem;
    readonly path: string;
    readonly clock: Pick<Clock, "now">;
  }) {
    this.#probe = options.probe;
    this.#files = options.files;
    this.#path = options.path;
    this.#clock = options.clock;
  }

  /** Compares the boot ID with that of the last run. If that fails, exits count as failures. */
  async load(): Promise<void> {
    try {
      const current = await this.#probe.getBootId();
      const previous = (await this.#files.read(this.#path))?.toString("utf8");
      if (current === "" || current === previous) return;
      this.#hasRebooted = previous !== undefined;
      await this.#files.replace(this.#path, Buffer.from(current));
    } catch (error) {
      crashOnBug(error);
    }
  }

  /** Throws a transient error once the host is known to shut down, because a start would fail. */
  assertRunning(): void {
    if (this.#isShuttingDown) throw new KvorumError("unavailable", "The node is shutting down");
  }

  /**
   * Returns the exit, with the shutdown as its reason if that is the cause. `isInherited` is true
   * if this run of the agent has not seen the workload running.
   */
  async explain(exit: TaskExit, isInherited: boolean): Promise<TaskExit> {
    // Many servers exit with status 0 when the engine stops them. The driver then sets an error.
    const hasCompleted = (exit.info.exitCode ?? 0) === 0 && exit.error === undefined;
    if (hasCompleted || exit.info.outOfMemory || exit.isUnhealthy) return exit;
    const isCause = (isInherited && this.#hasRebooted) || (await this.#checkShutdown());
    return isCause ? { ...exit, error: explain("node-shut-down") } : exit;
  }

  async #checkShutdown(): Promise<boolean> {
    const now = this.#clock.now();
    if (this.#check === undefined || now - this.#check.startedAt > HOST_STATE_CACHE_MS)
      this.#check = { startedAt: now, result: this.#probe.isShuttingDown() };
    if (await this.#check.result) this.#isShuttingDown = true;
    return this.#isShuttingDown;
  }
}

/** Creates the probe for Linux. Only systemd announces a shutdown. */
export function createHostProbe(files: FileSystem, processes: ProcessRunner): HostProbe {
  return {
    getBootId: async () => (await files.read(BOOT_ID_PATH))?.toString("utf8").trim() ?? "",
    async isShuttingDown() {
      try {
        if (!(await files.list("/run/systemd")).includes("system")) return false;
        const { output } = await processes.run({
          command: ["systemctl", "is-system-running"],
          timeoutMs: HOST_STATE_TIMEOUT_MS,
          keepBytes: 100,
        });
        return output.retained.toString("utf8").trim() === "stopping";
      } catch (error) {
        crashOnBug(error);
        return false;
      }
    },
  };
}
