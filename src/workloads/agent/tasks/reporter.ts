import {
  type Clock,
  type Job,
  type JobSupervisor,
  type Logger,
  sleepUnlessAborted,
} from "../../../lib/platform/index.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import { Backoff } from "../../../lib/util/async/backoff.ts";
import {
  isEndedState,
  type NodeDescription,
  type RemovalFailures,
  type TaskStatus,
} from "../../../model/workload/index.ts";
import type { TaskDispatcherClient } from "./interfaces.ts";
import {
  MAX_STATUSES_PER_REPORT,
  RETRY_MAX_MS,
  RETRY_MIN_MS,
  STATUS_REPORT_DEBOUNCE_MS,
} from "./limits.ts";

export interface TaskStatusReporterOptions {
  readonly nodeId: string;
  readonly port: Pick<TaskDispatcherClient, "report">;
  readonly clock: Clock;
  readonly jobs: JobSupervisor;
  readonly logger: Logger;
  readonly signal: AbortSignal;
}

/**
 * Reports task statuses to the servers, with one report in flight and only the latest status per
 * task. Ready, running and terminal states are sent immediately. Intermediate states are delayed,
 * since they are usually superseded.
 */
export class TaskStatusReporter {
  readonly #options: TaskStatusReporterOptions;
  readonly #statuses = new Map<string, TaskStatus>();
  readonly #job: Job;
  #description: NodeDescription | undefined;
  #sending = false;
  #timer: Disposable | undefined;

  constructor(options: TaskStatusReporterOptions) {
    this.#options = options;
    this.#job = options.jobs.add({ name: "task status reports", signal: options.signal });
  }

  /** Returns whether a status of this task is still waiting to be reported. */
  hasPending(taskId: string): boolean {
    return this.#statuses.has(taskId);
  }

  status(taskId: string, status: TaskStatus): void {
    this.#statuses.set(taskId, status);
    if (status.state === "ready" || status.state === "running" || isEndedState(status.state))
      this.#scheduleSend(0);
    else this.#scheduleSend(STATUS_REPORT_DEBOUNCE_MS);
  }

  description(description: NodeDescription): void {
    this.#description = description;
    this.#scheduleSend(0);
  }

  /** Reports lasting failures without a retry, because the caller repeats them periodically. */
  removalFailures(removalFailures: RemovalFailures | undefined): void {
    const { port, nodeId } = this.#options;
    if (removalFailures) port.report({ nodeId, statuses: [], removalFailures }).catch(crashOnBug);
  }

  /** Drops a task's pending status. */
  forget(taskId: string): void {
    this.#statuses.delete(taskId);
  }

  get #hasWork(): boolean {
    return this.#statuses.size > 0 || this.#description !== undefined;
  }

  #scheduleSend(ms: number): void {
    if (this.#sending || this.#options.signal.aborted) return;
    if (ms > 0 && this.#timer !== undefined) return;
    this.#timer?.[Symbol.dispose]();
    this.#timer = this.#options.clock.after(ms, () => {
      this.#timer = undefined;
      if (!this.#sending) void this.#send();
    });
  }

  async #send(): Promise<void> {
    const { port, nodeId, logger, clock, signal } = this.#options;
    this.#sending = true;
    const backoff = new Backoff(RETRY_MIN_MS, RETRY_MAX_MS);
    while (!signal.aborted && this.#hasWork) {
      const description = this.#description;
      const statuses = [...this.#statuses].slice(0, MAX_STATUSES_PER_REPORT);
      try {
        await this.#job.run(() =>
          port.report({
            nodeId,
            description,
            statuses: statuses.map(([taskId, status]) => ({ taskId, status })),
          }),
        );
        if (this.#description === description) this.#description = undefined;
        for (const [taskId, status] of statuses)
          if (this.#statuses.get(taskId) === status) this.#statuses.delete(taskId);
        backoff.reset();
      } catch (error) {
        logger.debug("Failed to report to the servers; retrying", {
          tasks: statuses.length,
          error,
        });
        await sleepUnlessAborted(clock, backoff.nextMs(), signal);
      }
    }
    // Nothing is left to send, so clear the job's failure even if the statuses were dropped.
    this.#job.recordSuccess();
    this.#sending = false;
  }
}
