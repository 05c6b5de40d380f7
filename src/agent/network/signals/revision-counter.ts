import type { Clock } from "../../../lib/platform/index.ts";
import type { AttemptOutcome, RevisionRequests } from "../../../model/workload/index.ts";

/** Beyond this number, the oldest revision that no longer serves is dropped. */
const MAX_REVISIONS = 8;
/** Totals above this size per backend are halved once per interval, so that old requests fade. */
const AMPLE_REQUESTS = 100;
const HALVING_INTERVAL_MS = 10_000;
const NO_ATTEMPTS = { succeeded: 0, failed: 0, refused: 0, hasJustFailed: false };

interface CountedTask {
  readonly taskId: string;
  readonly revision?: number;
}

/** Counts one upstream's attempts by revision, over the same period for those that serve. */
export class RevisionCounter {
  readonly #clock: Clock;
  readonly #totals = new Map<number, typeof NO_ATTEMPTS & { at: number }>();
  #backends: readonly CountedTask[] = [];
  #serving: readonly number[] = [];
  /** The IDs of the backends that have had a success. */
  #warmTasks = new Set<string>();
  #scaledAt = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Records an attempt to reach a task that was chosen among `backends`. */
  record(task: CountedTask, outcome: AttemptOutcome, backends: readonly CountedTask[]): void {
    if (backends !== this.#backends) this.#setBackends(backends);
    const totals = this.#totals.get(task.revision ?? 0);
    if (totals === undefined) return;
    if (outcome === "succeeded" && !this.#warmTasks.has(task.taskId)) {
      this.#warmTasks.add(task.taskId);
      // Failures before a task's first success were its warm-up.
      if (totals.failed > 0) this.#scale(0);
    }
    totals[outcome] += 1;
    totals.hasJustFailed = outcome === "failed";
    totals.at = this.#clock.now();
    const isAmple = totals.succeeded + totals.failed > AMPLE_REQUESTS * backends.length;
    if (isAmple && totals.at - this.#scaledAt > HALVING_INTERVAL_MS) this.#scale(0.5);
  }

  list(): readonly RevisionRequests[] {
    return [...this.#totals].map(([revision, totals]) => ({
      revision,
      idleSeconds: Math.floor((this.#clock.now() - totals.at) / 1000),
      succeeded: [Math.round(totals.succeeded)],
      failed: [Math.round(totals.failed)],
      refused: totals.refused > 0 ? [totals.refused] : [],
      hasJustFailed: totals.hasJustFailed,
    }));
  }

  #setBackends(backends: readonly CountedTask[]): void {
    const before = new Set(this.#backends.map(({ taskId }) => taskId));
    const taskIds = backends.map(({ taskId }) => taskId);
    this.#backends = backends;
    if (taskIds.length === before.size && taskIds.every((id) => before.has(id))) return;
    this.#serving = [...new Set(backends.flatMap(({ revision }) => revision ?? []))];
    this.#warmTasks = new Set(taskIds.filter((id) => this.#warmTasks.has(id)));
    for (const revision of this.#serving.filter((each) => !this.#totals.has(each)))
      this.#totals.set(revision, { ...NO_ATTEMPTS, at: this.#clock.now() });
    for (const key of this.#totals.keys())
      if (this.#totals.size > MAX_REVISIONS && !this.#serving.includes(key))
        this.#totals.delete(key);
    // An outage has the same weight for each revision only while their shares stay the same.
    if (this.#serving.length > 1) this.#scale(0);
  }

  #scale(factor: number): void {
    this.#scaledAt = this.#clock.now();
    for (const totals of this.#serving.flatMap((revision) => this.#totals.get(revision) ?? [])) {
      totals.succeeded *= factor;
      totals.failed *= factor;
    }
  }
}
