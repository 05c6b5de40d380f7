import { closeSync, openSync, readSync } from "node:fs";
import {
  constants,
  type PerformanceEntry,
  PerformanceObserver,
  performance,
} from "node:perf_hooks";
import {
  type ActivityKind,
  getCurrentActivity,
  markActivity,
  setActivityEndListener,
} from "../../util/activity.ts";
import type { EventLoopStall } from "../interfaces.ts";

/** Shorter event-loop ticks are normal, and are not recorded in the stall metrics. */
const MIN_RECORDED_STALL_MS = 20;
/** Shorter activities are not candidates for the cause of a stall, which keeps marks cheap. */
const MIN_ATTRIBUTED_ACTIVITY_MS = 1;
const SAMPLE_INTERVAL_MS = 10;
/** The sampler starts its timer once the loop has been busy this long since the last sample. */
const MIN_BUSY_MS = 3;
/** While the timer is off, a sample that spans more ticks than this is discarded. */
const MAX_RESTING_TICKS = 64;
/** Node delivers a collection's entry up to two ticks after the tick in which it happened. */
const GC_ENTRY_DELAY_TICKS = 3;

interface Span {
  readonly start: number;
  readonly end: number;
}

/** A long tick whose garbage collection time is not known yet. */
interface LongTick extends Span, Pick<EventLoopStall, "totalMs" | "cause" | "causeMs"> {
  readonly cpuMs: number;
}

/**
 * Measures event-loop ticks, and reports the long ones. A process has at most one sampler.
 *
 * While the loop is busy, a timer takes the samples. At rest, the next mark or `poll` takes one, so
 * that a lightly loaded process runs no timer or immediate for them.
 *
 * A sample of several ticks overestimates a stall by the work of the other ticks.
 */
export class TickSampler implements Disposable {
  readonly #report: (stall: EventLoopStall) => void;
  readonly #cpu = new ThreadCpuClock();
  readonly #gcObserver: PerformanceObserver;
  readonly #unreported: LongTick[] = [];
  /** Time of each activity since the last sample. */
  readonly #activityMs = new Map<string, number>();
  #gcPauses: Span[] = [];
  /** The latest period of incremental marking. Its end is infinite while it lasts. */
  #marking: Span = { start: 0, end: 0 };
  #isDisposed = false;
  #isResting = true;
  #tickCountAtSample = readTickCount();
  #sampledAt = performance.now();
  #idleAtSampleMs = readIdleMs();
  #markedAt = this.#sampledAt;
  #idleAtMarkMs = this.#idleAtSampleMs;
  #cpuBaselineMs = this.#cpu.readMs();
  #busySinceBaselineMs = 0;

  /** `onMarking` is called when V8 starts or finishes marking the heap for a full collection. */
  constructor(report: (stall: EventLoopStall) => void, onMarking: (isMarking: boolean) => void) {
    this.#report = report;
    this.#gcObserver = new PerformanceObserver((list) => {
      const neededFrom = this.#unreported[0]?.start ?? this.#sampledAt;
      const entries = list.getEntries();
      const pauses = entries.map(({ startTime, duration }) => ({
        start: startTime,
        end: startTime + duration,
      }));
      this.#gcPauses = [...this.#gcPauses, ...pauses].filter(({ end }) => end > neededFrom);
      for (const entry of entries) {
        const kind = getGcKind(entry);
        const { start, end } = this.#marking;
        if (kind === constants.NODE_PERFORMANCE_GC_INCREMENTAL) {
          if (Number.isFinite(end))
            this.#marking = { start: entry.startTime, end: Number.POSITIVE_INFINITY };
          onMarking(true);
        } else if (kind === constants.NODE_PERFORMANCE_GC_MAJOR) {
          this.#marking = { start, end: Math.min(end, entry.startTime) };
          onMarking(false);
        }
      }
    });
    this.#gcObserver.observe({ entryTypes: ["gc"] });
    setActivityEndListener((kind, name) => {
      const now = performance.now();
      if (this.#isResting) this.#sampleAtRest(now);
      this.#endActivity(kind, name, now);
    });
  }

  /** Call this about once per second, to detect a stall that no other activity follows. */
  poll(): void {
    markActivity("unknown", "");
  }

  [Symbol.dispose](): void {
    this.#isDisposed = true;
    setActivityEndListener(undefined);
    this.#gcObserver.disconnect();
    this.#cpu[Symbol.dispose]();
  }

  #endActivity(kind: ActivityKind, name: string, now: number): void {
    const elapsedMs = now - this.#markedAt;
    this.#markedAt = now;
    if (elapsedMs < MIN_ATTRIBUTED_ACTIVITY_MS) return;
    const idleMs = readIdleMs();
    const busyMs = elapsedMs - (idleMs - this.#idleAtMarkMs);
    this.#idleAtMarkMs = idleMs;
    if (busyMs < MIN_ATTRIBUTED_ACTIVITY_MS) return;
    const cause = kind === "unknown" ? kind : `${kind} ${name}`;
    this.#activityMs.set(cause, (this.#activityMs.get(cause) ?? 0) + busyMs);
  }

  /** Starts a new interval if the last one had little work, and otherwise samples after this tick. */
  #sampleAtRest(now: number): void {
    if (now - this.#sampledAt < MIN_BUSY_MS) return;
    const idleMs = readIdleMs();
    const busyMs = now - this.#sampledAt - (idleMs - this.#idleAtSampleMs);
    const tickCount = readTickCount();
    const isCrowded = tickCount - this.#tickCountAtSample > MAX_RESTING_TICKS;
    if (busyMs < MIN_BUSY_MS || isCrowded) {
      this.#updateCpuBaseline(busyMs);
      this.#startInterval(now, idleMs, tickCount);
    }
    if (busyMs < MIN_BUSY_MS) return;
    this.#isResting = false;
    setImmediate(this.#sample).unref();
  }

  readonly #sample = (): void => {
    if (this.#isDisposed) return;
    const now = performance.now();
    const idleMs = readIdleMs();
    const busyMs = now - this.#sampledAt - (idleMs - this.#idleAtSampleMs);
    if (busyMs >= MIN_RECORDED_STALL_MS) this.#recordLongTick(now, busyMs);
    else this.#updateCpuBaseline(busyMs);
    this.#startInterval(now, idleMs, readTickCount());
    markActivity("unknown", "");
    this.#isResting = busyMs < MIN_BUSY_MS;
    if (!this.#isResting) setTimeout(this.#sample, SAMPLE_INTERVAL_MS).unref();
  };

  #startInterval(now: number, idleMs: number, tickCount: number): void {
    this.#sampledAt = this.#markedAt = now;
    this.#idleAtSampleMs = this.#idleAtMarkMs = idleMs;
    this.#tickCountAtSample = tickCount;
    if (this.#activityMs.size > 0) this.#activityMs.clear();
  }

  /** Reads the CPU clock only after several milliseconds of work, because it is a system call. */
  #updateCpuBaseline(busyMs: number): void {
    this.#busySinceBaselineMs += busyMs;
    if (this.#busySinceBaselineMs < MIN_RECORDED_STALL_MS / 2) return;
    this.#cpuBaselineMs = this.#cpu.readMs();
    this.#busySinceBaselineMs = 0;
  }

  #recordLongTick(now: number, totalMs: number): void {
    const { kind, name } = getCurrentActivity();
    this.#endActivity(kind, name, now);
    let longest = { cause: "many short activities", causeMs: 0 };
    for (const [cause, causeMs] of this.#activityMs)
      if (causeMs > longest.causeMs) longest = { cause, causeMs };
    const cpuNowMs = this.#cpu.readMs();
    const cpuMs = Math.min(totalMs, cpuNowMs - this.#cpuBaselineMs);
    this.#cpuBaselineMs = cpuNowMs;
    this.#busySinceBaselineMs = 0;
    this.#unreported.push({ start: this.#sampledAt, end: now, totalMs, cpuMs, ...longest });
    this.#reportAfter(GC_ENTRY_DELAY_TICKS);
  }

  #reportAfter(ticks: number): void {
    if (ticks > 0) return void setImmediate(() => this.#reportAfter(ticks - 1));
    const tick = this.#unreported.shift();
    if (tick === undefined || this.#isDisposed) return;
    const { totalMs, cpuMs, cause, causeMs } = tick;
    let gcMs = 0;
    for (const pause of this.#gcPauses) gcMs += getOverlapMs(tick, pause);
    gcMs = Math.min(gcMs, totalMs);
    // The CPU time of a collection is unknown, so use the smaller of the two upper bounds.
    const runningMs = Math.min(cpuMs, totalMs - gcMs);
    const markingMs = Math.min(runningMs, getOverlapMs(tick, this.#marking));
    const [workMs, offCpuMs] = [runningMs - markingMs, totalMs - gcMs - runningMs];
    this.#report({ totalMs, workMs, gcMs, markingMs, offCpuMs, cause, causeMs });
  }
}

function getOverlapMs(a: Span, b: Span): number {
  return Math.max(0, Math.min(a.end, b.end) - Math.max(a.start, b.start));
}

function getGcKind(entry: PerformanceEntry): number {
  return (entry as PerformanceEntry & { readonly detail: { readonly kind: number } }).detail.kind;
}

/** Returns the total time that the event loop has waited for events. */
function readIdleMs(): number {
  return performance.nodeTiming.idleTime;
}

function readTickCount(): number {
  return performance.nodeTiming.uvMetricsInfo.loopCount;
}

/** The CPU time of the main thread on Linux, and of the whole process elsewhere. */
class ThreadCpuClock implements Disposable {
  readonly #buffer = Buffer.alloc(64);
  readonly #fd: number | undefined;

  constructor() {
    try {
      this.#fd = openSync("/proc/thread-self/schedstat", "r");
    } catch {
      this.#fd = undefined; // This system has no scheduler statistics.
    }
  }

  readMs(): number {
    if (this.#fd !== undefined) {
      const length = readSync(this.#fd, this.#buffer, 0, this.#buffer.length, 0);
      const runNs = Number.parseInt(this.#buffer.toString("latin1", 0, length), 10);
      if (runNs > 0) return runNs / 1e6;
    }
    const { user, system } = process.cpuUsage();
    return (user + system) / 1000;
  }

  [Symbol.dispose](): void {
    if (this.#fd !== undefined) closeSync(this.#fd);
  }
}
