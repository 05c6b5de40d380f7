// Records the outcomes of an agent's recurring work. It has no timers and performs no I/O: whether
// a job is overdue is computed when a caller asks.

import { crashOnBug } from "../../util/assert.ts";
import { type ErrorCode, getErrorMessage, KvorumError } from "../../util/errors.ts";

/** Outlasts an election, and the restart of a server or of Docker. */
const DEFAULT_GRACE_MS = 30_000;
const DEFAULT_TIMEOUT_MS = 120_000;
/** Exceeds the longest wait of a blocking query. */
const BLOCKING_TIMEOUT_MS = 15 * 60_000;
const PASSIVE_FAILURE_LIFETIME_MS = 60_000;
/** Bounds the reports that a server sends to the leader. */
const MAX_ERROR_LENGTH = 500;

/** Errors that affect all jobs at once, and that the cluster reports separately. */
const CLUSTER_ERROR_CODES: readonly ErrorCode[] = [
  "no-leader",
  "not-leader",
  "leadership-lost",
  "quota",
];

interface MonotonicClock {
  now(): number;
}

export interface JobSpec {
  /** A short noun phrase that operators see, such as `catalog sync`. */
  readonly name: string;
  /** The code of the problem that reports the job. Defaults to `background-job-failing`. */
  readonly problem?: string;
  /** How long runs may keep failing. With 0, the first failure makes the job overdue. */
  readonly graceMs?: number;
  /** How long a run may take, and how long a failure may remain without a successful retry. */
  readonly timeoutMs?: number;
  /**
   * True if each run waits in a blocking query. A query that lasts for `graceMs` has been accepted,
   * so it ends the failures.
   */
  readonly isBlocking?: boolean;
  /**
   * True if the job has no runs, and only records the outcomes of traffic. No retry may follow its
   * failures, so they expire after a minute.
   */
  readonly isPassive?: boolean;
  /** Reports that the job cannot work now, for a reason that the agent reports by other means. */
  readonly isSuspended?: () => boolean;
  /**
   * Removes the job when it aborts. Prefer this to `using` for a loop, so that the job is still
   * reported as overdue if an error ends the loop.
   */
  readonly signal?: AbortSignal;
}

/** Why a job is overdue. */
type JobFault =
  | { readonly kind: "failing"; readonly error: string }
  | { readonly kind: "hung"; readonly timeoutMs: number };

interface JobStatus {
  readonly name: string;
  readonly problem: string | undefined;
  /** Set while the job is overdue. */
  readonly fault: JobFault | undefined;
}

/** The failures since a job's last success. */
interface FailureStreak {
  readonly firstAt: number;
  readonly lastAt: number;
  readonly error: string;
}

/** One recurring job, whose runs do not overlap. Disposing removes it from its supervisor. */
export class Job implements Disposable {
  readonly #spec: JobSpec;
  readonly #clock: MonotonicClock;
  readonly #remove: () => void;
  #failures: FailureStreak | undefined;
  /** When the current run started or last made progress. */
  #runningSince: number | undefined;
  #hasRunFailed = false;

  constructor(spec: JobSpec, clock: MonotonicClock, remove: () => void) {
    this.#spec = spec;
    this.#clock = clock;
    this.#remove = remove;
  }

  /** Runs the job once and records the outcome. Returns the result of `work`, or rethrows. */
  async run<T>(work: () => T | Promise<T>): Promise<T> {
    this.#runningSince = this.#clock.now();
    this.#hasRunFailed = false;
    try {
      const result = await work();
      if (!this.#hasRunFailed) this.recordSuccess();
      return result;
    } catch (error) {
      this.recordFailure(error);
      throw error;
    } finally {
      this.#runningSince = undefined;
    }
  }

  /** Clears the failures. In a long run, this reports progress and restarts the timeout. */
  recordSuccess(): void {
    this.#failures = undefined;
    if (this.#runningSince !== undefined) this.#runningSince = this.#clock.now();
  }

  /** Records an error that the job handles itself. The current run then counts as failed. */
  recordFailure(error: unknown): void {
    crashOnBug(error);
    this.#hasRunFailed = true;
    const lastAt = this.#clock.now();
    const firstAt = this.#getFailures(lastAt)?.firstAt ?? lastAt;
    const isExplained = isClusterError(error) || this.#spec.isSuspended?.() === true;
    const message = getErrorMessage(error).slice(0, MAX_ERROR_LENGTH);
    this.#failures = isExplained ? undefined : { firstAt, lastAt, error: message };
  }

  getStatus(): JobStatus {
    const { name, problem } = this.#spec;
    const now = this.#clock.now();
    return { name, problem, fault: this.#findFault(now) };
  }

  [Symbol.dispose](): void {
    this.#remove();
  }

  #getFailures(now: number): FailureStreak | undefined {
    const { isBlocking, isPassive, graceMs = DEFAULT_GRACE_MS } = this.#spec;
    const failureAgeMs = now - (this.#failures?.lastAt ?? now);
    if (isPassive && failureAgeMs > PASSIVE_FAILURE_LIFETIME_MS) return undefined;
    const isWaiting = isBlocking && now - (this.#runningSince ?? now) > graceMs;
    return isWaiting ? undefined : this.#failures;
  }

  #findFault(now: number): JobFault | undefined {
    const { isBlocking, graceMs = DEFAULT_GRACE_MS } = this.#spec;
    const { timeoutMs = isBlocking ? BLOCKING_TIMEOUT_MS : DEFAULT_TIMEOUT_MS } = this.#spec;
    if (now - (this.#runningSince ?? now) > timeoutMs) return { kind: "hung", timeoutMs };
    const failures = this.#getFailures(now);
    if (failures === undefined) return undefined;
    const { firstAt, lastAt, error } = failures;
    const isOverdue = lastAt - firstAt >= graceMs || now - firstAt > timeoutMs;
    return isOverdue ? { kind: "failing", error } : undefined;
  }
}

/** Tracks the recurring jobs of one agent. */
export class JobSupervisor {
  readonly #clock: MonotonicClock;
  readonly #jobs = new Map<Job, JobSpec>();

  constructor(clock: MonotonicClock) {
    this.#clock = clock;
  }

  /** Supervises a job until it is disposed or its signal aborts. */
  add(spec: JobSpec): Job {
    const job: Job = new Job(spec, this.#clock, () => this.#jobs.delete(job));
    this.#removeAborted();
    this.#jobs.set(job, spec);
    return job;
  }

  /** Returns the status of each job that is not suspended, oldest first. */
  list(): JobStatus[] {
    this.#removeAborted();
    return [...this.#jobs].flatMap(([job, spec]) => (spec.isSuspended?.() ? [] : job.getStatus()));
  }

  /** Returns one overdue job of each name, because a node can run the same job for every task. */
  listOverdue(): (Pick<JobStatus, "name" | "problem"> & { readonly fault: JobFault })[] {
    const overdue = this.list().flatMap(({ name, problem, fault }) =>
      fault ? { name, problem, fault } : [],
    );
    return [...new Map(overdue.map((job) => [job.name, job])).values()];
  }

  #removeAborted(): void {
    for (const [job, { signal }] of this.#jobs) if (signal?.aborted) this.#jobs.delete(job);
  }
}

function isClusterError(error: unknown): boolean {
  if (error instanceof KvorumError && CLUSTER_ERROR_CODES.includes(error.code)) return true;
  return error instanceof Error && isClusterError(error.cause);
}
