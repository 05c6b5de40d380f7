import { closeSync, openSync, readSync } from "node:fs";
import { PerformanceObserver } from "node:perf_hooks";
import {
  type ActivityKind,
  getCurrentActivity,
  markActivity,
  setActivityEndListener,
} from "../util/activity.ts";
import type { EventLoopStall } from "./interfaces.ts";
import {
  BUSY_LOOP_SAMPLE_INTERVAL_MS,
  MAX_TICK_SAMPLES_PER_INTERVAL,
  MIN_ATTRIBUTED_ACTIVITY_MS,
  MIN_RECORDED_STALL_MS,
} from "./limits.ts";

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
 * Measures every event-loop tick, and reports the long ones. A process has at most one sampler.
 *
 * It never wakes an idle process: an unreferenced immediate lets the loop sleep, and runs at the
 * end of the next tick. When ticks are frequent, a timer replaces it, so that requests do not each
 * pay for a sample. A stall is then overestimated by at most the timer's interval.
 */
export class TickSampler implements Disposable {
  readonly #report: (stall: EventLoopStall) => void;
  readonly #cpu = new ThreadCpuClock();
  readonly #gcObserver: PerformanceObserver;
  readonly #unreported: LongTick[] = [];
  /** Time of each activity since the last sample. */
  readonly #activityMs = new Map<string, number>();
  #gcPauses: Span[] = [];
  #isDisposed = false;
  #sampledAt = performance.now();
  #idleAtSampleMs = readIdleMs();
  #markedAt = this.#sampledAt;
  #idleAtMarkMs = this.#idleAtSampleMs;
  #cpuBaselineMs = this.#cpu.readMs();
  #busySinceBaselineMs = 0;
  #intervalStart = 0;
  #samplesInInterval = 0;

  constructor(report: (stall: EventLoopStall) => void) {
    this.#report = report;
    this.#gcObserver = new PerformanceObserver((list) => {
      const neededFrom = this.#unreported[0]?.start ?? this.#sampledAt;
      const pauses = list
        .getEntries()
        .map(({ startTime, duration }) => ({ start: startTime, end: startTime + duration }));
      this.#gcPauses = [...this.#gcPauses, ...pauses].filter(({ end }) => end > neededFrom);
    });
    this.#gcObserver.observe({ entryTypes: ["gc"] });
    setActivityEndListener((kind, name) => this.#endActivity(kind, name, performance.now()));
    setImmediate(this.#sample).unref();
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

  readonly #sample = (): void => {
    if (this.#isDisposed) return;
    const now = performance.now();
    const idleMs = readIdleMs();
    const busyMs = now - this.#sampledAt - (idleMs - this.#idleAtSampleMs);
    if (busyMs >= MIN_RECORDED_STALL_MS) this.#recordLongTick(now, busyMs);
    else this.#updateCpuBaseline(busyMs);
    this.#sampledAt = this.#markedAt = now;
    this.#idleAtSampleMs = this.#idleAtMarkMs = idleMs;
    markActivity("unknown", "");
    if (this.#activityMs.size > 0) this.#activityMs.clear();
    this.#scheduleSample(now);
  };

  #scheduleSample(now: number): void {
    if (now - this.#intervalStart >= BUSY_LOOP_SAMPLE_INTERVAL_MS) {
      this.#intervalStart = now;
      this.#samplesInInterval = 0;
    }
    if (++this.#samplesInInterval < MAX_TICK_SAMPLES_PER_INTERVAL)
      setImmediate(this.#sample).unref();
    else setTimeout(this.#sample, BUSY_LOOP_SAMPLE_INTERVAL_MS).unref();
  }

  /** Reads the CPU clock only after several milliseconds of work, because it is a system call. */
  #updateCpuBaseline(busyMs: number): void {
    this.#busySinceBaselineMs += busyMs;
    if (this.#busySinceBaselineMs < BUSY_LOOP_SAMPLE_INTERVAL_MS) return;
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
    const { start, end, totalMs, cpuMs, cause, causeMs } = tick;
    let gcMs = 0;
    for (const pause of this.#gcPauses)
      gcMs += Math.max(0, Math.min(end, pause.end) - Math.max(start, pause.start));
    gcMs = Math.min(gcMs, totalMs);
    // The CPU time of a collection is unknown, so use the smaller of the two upper bounds.
    const workMs = Math.min(cpuMs, totalMs - gcMs);
    this.#report({ totalMs, workMs, gcMs, offCpuMs: totalMs - gcMs - workMs, cause, causeMs });
  }
}

/** Returns the total time that the event loop has waited for events. */
function readIdleMs(): number {
  return performance.nodeTiming.idleTime;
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
