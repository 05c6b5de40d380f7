import { forceExit, Timer } from "../lib/platform/index.ts";
import { formatDurationMs } from "../lib/util/duration.ts";
import type { Terminal } from "./command.ts";

/**
 * Time allowed for flushing output after a graceful stop. The process then exits even if
 * connections are still open.
 */
const LINGER_MS = 2_000;

/**
 * Forces the agent process to exit if shutdown takes too long. This is safe because acknowledged
 * writes are already on disk. The timers do not keep the process alive.
 */
export class ShutdownDeadline {
  readonly #timeoutMs: number;
  readonly #terminal: Terminal;

  constructor(timeoutMs: number, terminal: Terminal) {
    this.#timeoutMs = timeoutMs;
    this.#terminal = terminal;
  }

  /** Starts the shutdown timer. Later calls do not extend the deadline. */
  start(): void {
    new Timer(this.#timeoutMs, () => {
      this.#terminal.error(
        `==> The agent did not stop within ${formatDurationMs(this.#timeoutMs)} (shutdown_timeout); exiting`,
      );
      void forceExit(1);
    }).unref();
  }

  /**
   * Schedules the process to exit shortly after the agent has stopped, so that an open connection
   * cannot keep it alive.
   */
  finish(): void {
    new Timer(LINGER_MS, () => void forceExit()).unref();
  }
}
