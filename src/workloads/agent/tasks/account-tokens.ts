import type { Clock, Job, JobSupervisor, Logger } from "../../../lib/platform/index.ts";
import { runInBackground } from "../../../lib/util/async/background.ts";
import { getBackoffMs } from "../../../lib/util/async/backoff.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import { listTokenFiles, type TaskRow } from "../../../model/workload/index.ts";
import { TaskError } from "./errors.ts";
import { TOKEN_REFRESH_MAX_MS, TOKEN_RETRY_MAX_MS, TOKEN_RETRY_MIN_MS } from "./limits.ts";

export interface AccountTokenOptions {
  readonly clock: Clock;
  readonly jobs: JobSupervisor;
  readonly logger: Logger;
  /** Asks the leader for a task's tokens. See `Kubernetes.TaskTokens`. */
  readonly fetchTokens: (taskId: string) => Promise<readonly string[]>;
}

/**
 * Holds the service account tokens of one task, and refreshes them until it is disposed. It keeps
 * the last ones while the servers are unreachable, so that containers can still restart. It uses
 * only the monotonic clock, so a wrong time on the node has no effect.
 */
export class AccountTokenCache implements Disposable {
  readonly #options: AccountTokenOptions;
  readonly #task: TaskRow;
  readonly #onRefresh: () => Promise<void> | undefined;
  readonly #job: Job;
  #tokens: readonly string[] | undefined;
  #timer: Disposable | undefined;
  #fetching: Promise<readonly string[]> | undefined;
  #failures = 0;
  #isDisposed = false;

  constructor(
    task: TaskRow,
    options: AccountTokenOptions,
    onRefresh: () => Promise<void> | undefined,
  ) {
    this.#task = task;
    this.#options = options;
    this.#onRefresh = onRefresh;
    this.#job = options.jobs.add({ name: "service account token refresh" });
  }

  /**
   * Returns the tokens in the order of `listTokenFiles`. Rejects with `TaskError` if there are none
   * yet and the leader issues none.
   */
  async get(): Promise<readonly string[]> {
    try {
      return this.#tokens ?? (await this.#job.run(() => this.#fetch()));
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      const message = `cannot fetch the service account token: ${error.message}`;
      throw new TaskError(message, { cause: error, isWaitingForData: true });
    }
  }

  [Symbol.dispose](): void {
    this.#isDisposed = true;
    this.#job[Symbol.dispose]();
    this.#timer?.[Symbol.dispose]();
  }

  #fetch(): Promise<readonly string[]> {
    this.#fetching ??= this.#fetchAndSchedule().finally(() => (this.#fetching = undefined));
    return this.#fetching;
  }

  async #fetchAndSchedule(): Promise<readonly string[]> {
    const lifetimesMs = listTokenFiles(this.#task.spec).map((file) => file.LifetimeSeconds * 1_000);
    const intervalMs = Math.min(TOKEN_REFRESH_MAX_MS, Math.min(...lifetimesMs) / 2);
    // An empty token is retried too, because its account is often created right after the pod.
    this.#failures += 1;
    try {
      this.#tokens = await this.#options.fetchTokens(this.#task.id);
      if (!this.#tokens.includes("")) this.#failures = 0;
      return this.#tokens;
    } finally {
      const retryMs = getBackoffMs(this.#failures - 1, TOKEN_RETRY_MIN_MS, TOKEN_RETRY_MAX_MS);
      this.#schedule(this.#failures === 0 ? intervalMs : retryMs);
    }
  }

  async #refresh(): Promise<void> {
    await this.#fetch();
    if (this.#isDisposed) return;
    try {
      await this.#onRefresh();
    } catch (error) {
      if (error instanceof TaskError) {
        // A retry cannot help a volume whose other data is missing or invalid.
        const fields = { task: this.#task.id, error };
        return this.#options.logger.debug("Cannot update all volumes of a task", fields);
      }
      // The token in the file can expire before the next regular refresh.
      this.#schedule(TOKEN_RETRY_MAX_MS);
      throw error;
    }
  }

  #schedule(delayMs: number): void {
    const { clock, logger } = this.#options;
    this.#timer?.[Symbol.dispose]();
    if (this.#isDisposed) return;
    this.#timer = clock.after(delayMs, () => {
      const refreshed = this.#job.run(() => this.#refresh());
      runInBackground(refreshed, (error) =>
        logger.debug("Failed to refresh a service account token; retrying", {
          task: this.#task.id,
          error,
        }),
      );
    });
  }
}
