import { type Clock, type Logger, pause } from "../../lib/platform/index.ts";
import { messageOf } from "../../lib/util/errors.ts";
import type { NodeDescription, TaskStatus } from "../../model/index.ts";
import { PASSING_STATE_MS, REPORT_MAX_STATUSES, RETRY_MAX_MS, RETRY_MIN_MS } from "./limits.ts";
import type { RunnerPort } from "./ports.ts";
import { isFinal } from "./steps.ts";

export interface ReporterOptions {
  readonly nodeId: string;
  readonly port: Pick<RunnerPort, "report">;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly signal: AbortSignal;
}

/**
 * Tells the servers what became of tasks: one report at a time, of each task its last status alone. What somebody may wait for goes at once, states that a task
 * only passes through a little later, when they are mostly over.
 */
export class Reporter {
  readonly #with: ReporterOptions;
  readonly #statuses = new Map<string, TaskStatus>();
  #description: NodeDescription | undefined;
  #sending = false;
  #timer: Disposable | undefined;

  constructor(options: ReporterOptions) {
    this.#with = options;
  }

  /** Whether the servers are still to be told of this task. */
  owes(taskId: string): boolean {
    return this.#statuses.has(taskId);
  }

  status(taskId: string, status: TaskStatus): void {
    this.#statuses.set(taskId, status);
    if (status.state === "ready" || status.state === "running" || isFinal(status.state)) this.#soon(0);
    else this.#soon(PASSING_STATE_MS);
  }

  description(description: NodeDescription): void {
    this.#description = description;
    this.#soon(0);
  }

  /** The task is not to be told of any more. */
  forget(taskId: string): void {
    this.#statuses.delete(taskId);
  }

  #soon(ms: number): void {
    if (this.#sending || this.#with.signal.aborted) return;
    if (ms > 0 && this.#timer !== undefined) return;
    this.#timer?.[Symbol.dispose]();
    this.#timer = this.#with.clock.after(ms, () => {
      this.#timer = undefined;
      if (!this.#sending) void this.#send();
    });
  }

  async #send(): Promise<void> {
    const { port, nodeId, logger, clock, signal } = this.#with;
    this.#sending = true;
    for (let waitMs = RETRY_MIN_MS; !signal.aborted && (this.#statuses.size > 0 || this.#description !== undefined); ) {
      const description = this.#description;
      const statuses = [...this.#statuses].slice(0, REPORT_MAX_STATUSES);
      try {
        await port.report({ nodeId, description, statuses: statuses.map(([taskId, status]) => ({ taskId, status })) });
        if (this.#description === description) this.#description = undefined;
        for (const [taskId, status] of statuses) if (this.#statuses.get(taskId) === status) this.#statuses.delete(taskId);
        waitMs = RETRY_MIN_MS;
      } catch (error) {
        logger.debug("Cannot report to the servers yet", { tasks: statuses.length, error: messageOf(error) });
        await pause(clock, waitMs, signal);
        waitMs = Math.min(2 * waitMs, RETRY_MAX_MS);
      }
    }
    this.#sending = false;
  }
}
