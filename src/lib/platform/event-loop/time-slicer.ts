import { type Activity, getCurrentActivity, markActivity } from "../../util/activity.ts";
import type { Clock } from "../interfaces.ts";
import { HOLD_FACTOR, MAX_HOLD_MS, MIN_HOLD_MS, TIME_SLICE_MS } from "../limits.ts";

/** Maximum time-sliced jobs that resume in one tick. Each costs an immediate while it waits. */
const MAX_RESUMED_JOBS_PER_TICK = 64;

type SlicerClock = Pick<Clock, "now" | "soon" | "after">;

/**
 * The time that a group of jobs may use together in one event-loop tick. Deferred jobs resume in
 * FIFO order, and at least one of them resumes in each tick, unless they are held.
 */
export class TickBudget {
  readonly #clock: SlicerClock;
  readonly #budgetMs: number;
  readonly #waiting: (() => void)[] = [];
  /** The deferred jobs of each group. Only the first has a place in `#waiting`. */
  readonly #groups = new Map<string, (() => void)[]>();
  #startedAt: number | undefined;
  #scheduledResumes = 0;
  /** Number of waiting jobs that were deferred before this tick, and so may resume in it. */
  #resumable = 0;
  #urgentRequests = 0;
  /** When the job that is running now was resumed. */
  #resumedAt: number | undefined;
  /** Time that deferred jobs have used since they were last held. */
  #usedMs = 0;
  /** Set while the deferred jobs are held. */
  #holdTimer: Disposable | undefined;
  #isPaused = false;

  constructor(clock: SlicerClock, budgetMs: number) {
    this.#clock = clock;
    this.#budgetMs = budgetMs;
  }

  /** Returns whether this tick has time left. The first call in a tick starts the budget. */
  hasTime(now: number = this.#clock.now()): boolean {
    if (this.#startedAt !== undefined) return now - this.#startedAt < this.#budgetMs;
    this.#startedAt = now;
    this.#clock.soon(this.#startTick);
    return true;
  }

  /**
   * Runs the callback in a later tick, after the callbacks that were deferred before it. The jobs of
   * a `group` share one turn, so that clients cannot crowd out other work by starting more of them.
   */
  defer(run: () => void, group?: string): void {
    if (group !== undefined) return this.#deferInGroup(run, group);
    this.#waiting.push(run);
    this.hasTime(); // ensures that the next tick is scheduled
    this.#scheduleResumes();
  }

  /**
   * Holds the deferred jobs until every urgent request has ended, but at most `HOLD_FACTOR` times
   * as long as they have run. A write needs several ticks, and each would otherwise add a slice.
   */
  beginUrgentRequest(): void {
    this.#urgentRequests += 1;
  }

  endUrgentRequest(): void {
    this.#urgentRequests -= 1;
    if (this.#urgentRequests === 0 && this.#holdTimer !== undefined && !this.#isPaused)
      this.#endHold();
  }

  /** Holds the deferred jobs until `unpause` is called, but at most for `maxMs`. */
  pause(maxMs: number): void {
    this.#isPaused = true;
    this.#resumable = 0;
    this.#holdTimer?.[Symbol.dispose]();
    this.#holdTimer = this.#clock.after(maxMs, this.#endHold);
  }

  unpause(): void {
    if (this.#isPaused) this.#endHold();
  }

  #deferInGroup(run: () => void, group: string): void {
    const jobs = this.#groups.get(group) ?? [];
    this.#groups.set(group, jobs);
    const runFirst = (): void => {
      const first = jobs.shift();
      if (jobs.length > 0) this.defer(runFirst);
      first?.();
    };
    if (jobs.push(run) === 1) this.defer(runFirst);
  }

  readonly #startTick = (): void => {
    this.#startedAt = undefined;
    this.#resumable = 0;
    if (this.#waiting.length === 0 || this.#holdTimer !== undefined) return;
    const holdMs = Math.min(this.#usedMs * HOLD_FACTOR, MAX_HOLD_MS);
    if (this.#urgentRequests > 0 && holdMs >= MIN_HOLD_MS) {
      this.#usedMs = 0;
      this.#holdTimer = this.#clock.after(holdMs, this.#endHold);
      return;
    }
    this.#resumable = this.#waiting.length;
    this.#resumeNext();
  };

  readonly #endHold = (): void => {
    this.#holdTimer?.[Symbol.dispose]();
    this.#holdTimer = undefined;
    this.#isPaused = false;
    this.hasTime(); // ensures that the next tick is scheduled
    this.#scheduleResumes();
  };

  /**
   * Gives each waiting job a callback of its own. A job that awaits a promise then runs before the
   * next callback measures it and checks the time that is left.
   */
  #scheduleResumes(): void {
    if (this.#holdTimer !== undefined) return;
    while (this.#scheduledResumes < Math.min(this.#waiting.length, MAX_RESUMED_JOBS_PER_TICK)) {
      this.#scheduledResumes += 1;
      this.#clock.soon(this.#continueTick);
    }
  }

  readonly #continueTick = (): void => {
    this.#scheduledResumes -= 1;
    if (this.#resumedAt !== undefined) this.#usedMs += this.#clock.now() - this.#resumedAt;
    this.#resumedAt = undefined;
    if (this.#resumable > 0 && this.hasTime()) this.#resumeNext();
    this.#scheduleResumes();
  };

  #resumeNext(): void {
    const run = this.#waiting.shift();
    this.#resumable -= 1;
    this.#resumedAt = this.#clock.now();
    this.hasTime(this.#resumedAt); // starts the budget of this tick
    run?.();
  }
}

/** The budget of each clock. A process has one clock, and each simulated node has its own. */
const sharedBudgets = new WeakMap<SlicerClock, TickBudget>();

/** Returns the budget that all long work of a process shares. */
export function getSharedBudget(clock: SlicerClock): TickBudget {
  const budget = sharedBudgets.get(clock) ?? new TickBudget(clock, TIME_SLICE_MS);
  sharedBudgets.set(clock, budget);
  return budget;
}

/** Resolves in a later tick, when it is the caller's turn to use the shared time slice. */
export function waitForTimeSlice(clock: SlicerClock, group?: string): Promise<void> {
  const { kind, name } = getCurrentActivity();
  return new Promise((resolve) =>
    getSharedBudget(clock).defer(() => {
      markActivity(kind, name);
      resolve();
    }, group),
  );
}

/**
 * Splits long-running work into time slices, yielding to the event loop between them. All slicers
 * of a clock share one slice per tick, so concurrent jobs do not add up to a stall.
 */
export class TimeSlicer {
  readonly #clock: SlicerClock;
  readonly #budget: TickBudget;
  readonly #activity: Activity;
  #resumedAt: number;

  /** Stalls are attributed to `activity`, which defaults to the one that creates the slicer. */
  constructor(clock: SlicerClock, activity: Activity = getCurrentActivity()) {
    this.#clock = clock;
    this.#activity = activity;
    this.#budget = getSharedBudget(clock);
    this.#resumedAt = clock.now();
  }

  /** Runs a generator to completion, yielding to the event loop between steps as needed. */
  async drive<T>(work: Generator<void, T>, group?: string): Promise<T> {
    this.#mark();
    for (;;) {
      const step = work.next();
      if (step.done === true) return step.value;
      const tick = this.next(group);
      if (tick !== undefined) await tick;
    }
  }

  /**
   * Returns a promise to await if the time slice is used up, or `undefined` to continue. Each call
   * reads the clock, so group steps that take less than a microsecond.
   */
  next(group?: string): Promise<void> | undefined {
    this.#mark();
    const now = this.#clock.now();
    // The job's own time also covers its first step, which ran before the budget started.
    if (this.#budget.hasTime(now) && now - this.#resumedAt < TIME_SLICE_MS) return undefined;
    return new Promise((resolve) =>
      this.#budget.defer(() => {
        this.#resumedAt = this.#clock.now();
        this.#mark();
        resolve();
      }, group),
    );
  }

  #mark(): void {
    markActivity(this.#activity.kind, this.#activity.name);
  }
}
