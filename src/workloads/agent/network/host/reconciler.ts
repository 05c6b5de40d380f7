import type { Clock, Job, JobSupervisor, Logger } from "../../../../lib/platform/index.ts";
import { crashOnBug } from "../../../../lib/util/assert.ts";
import { getErrorMessage } from "../../../../lib/util/errors.ts";

/**
 * Interval between periodic reconciliations. External changes, such as a firewall reload, are
 * repaired within this time.
 */
const RECONCILE_INTERVAL_MS = 5_000;

export interface ReconcilePassOptions {
  /**
   * Whether to read the actual kernel state instead of assuming that earlier writes are still in
   * place.
   */
  readonly verify: boolean;
}

export interface ReconcilerOptions {
  readonly clock: Clock;
  readonly jobs: JobSupervisor;
  readonly logger: Logger;
  /** Names the managed state in log messages and `status`, such as "overlay devices". */
  readonly subject: string;
  /** True if the node is known to lack privileges, so that a failure is only logged. */
  readonly isBestEffort?: boolean | undefined;
  /** Brings the kernel to the desired state. Resolves with whether it changed anything. */
  reconcile(pass: ReconcilePassOptions): Promise<boolean>;
}

/**
 * Reconciles one part of the kernel's network state with the desired state. Passes run one at a
 * time: on request, and periodically after the first request. Requests made during a pass are
 * coalesced into the next one.
 */
export class Reconciler implements AsyncDisposable {
  readonly #options: ReconcilerOptions;
  readonly #job: Job;
  #running: Promise<void> = Promise.resolve();
  #queued: Promise<void> | undefined;
  #timer: Disposable | undefined;
  #verifyNext = true;
  #requested = false;
  #failure: string | undefined;
  #closed = false;

  constructor(options: ReconcilerOptions) {
    const { jobs, subject, isBestEffort = false } = options;
    this.#options = options;
    this.#job = jobs.add({ name: subject, isSuspended: () => isBestEffort });
  }

  /** Error message of the last pass, or `undefined` if it succeeded. */
  get failure(): string | undefined {
    return this.#failure;
  }

  /** Resolves after a pass that started after this call. A failure is logged, not thrown. */
  request(): Promise<void> {
    this.#requested = true;
    return this.#enqueue();
  }

  /** Stops further passes and waits for the current one. The kernel's state is left as it is. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#closed = true;
    this.#job[Symbol.dispose]();
    this.#timer?.[Symbol.dispose]();
    await this.#running;
  }

  #enqueue(): Promise<void> {
    this.#queued ??= this.#running.then(() => this.#run());
    this.#running = this.#queued;
    return this.#queued;
  }

  async #run(): Promise<void> {
    const { clock, logger, subject, reconcile } = this.#options;
    const verify = this.#verifyNext;
    const requested = this.#requested;
    this.#queued = undefined;
    this.#verifyNext = false;
    this.#requested = false;
    if (this.#closed) return;
    try {
      const changed = await this.#job.run(() => reconcile({ verify }));
      if (this.#failure !== undefined)
        logger.info(`Reconciled ${subject} after an earlier failure`);
      else if (changed && !requested)
        logger.warn(`Repaired ${subject}: the kernel's state differed from the desired state`);
      this.#failure = undefined;
    } catch (error) {
      crashOnBug(error);
      const failure = getErrorMessage(error);
      if (failure !== this.#failure)
        logger.warn(`Failed to reconcile ${subject}; retrying`, { error: failure });
      this.#failure = failure;
      this.#verifyNext = true;
    }
    if (this.#closed) return;
    // Requests do not reset the timer, so that frequent changes cannot postpone verification.
    this.#timer ??= clock.after(RECONCILE_INTERVAL_MS, () => {
      this.#timer = undefined;
      this.#verifyNext = true;
      void this.#enqueue();
    });
  }
}
