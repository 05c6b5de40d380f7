import type { EventLoopLagMonitor, EventLoopStall, Histogram, Metrics } from "../interfaces.ts";
import { isAllocationSlowWhileMarking } from "../internals/garbage-collector.ts";
import { EVENT_LOOP_STALL_THRESHOLD_MS } from "../limits.ts";
import { realClock } from "../time/clock.ts";
import { getDelayUntilNextPeriodMs } from "../time/recurring.ts";
import { TickSampler } from "./tick-sampler.ts";
import { getSharedBudget } from "./time-slicer.ts";

/** Window of the gauges of the longest stall. It covers Prometheus's default scrape interval. */
const LONGEST_STALL_WINDOW_MS = 60_000;
/**
 * Interval between event-loop lag probes. At one second, the probe shares its wakeup with the other
 * periodic tasks. Raft and gossip detect stalls with their own timers.
 */
const EVENT_LOOP_PROBE_INTERVAL_MS = 1_000;
/** Longest pause of long work while V8 marks the heap. Marking takes about a second per GiB. */
const MAX_MARKING_PAUSE_MS = 2_000;
/** The metric suffix and the description of each part of a stall. */
const STALL_PARTS = [
  ["totalMs", "", "Event-loop stall"],
  ["workMs", ".work", "CPU time of an event-loop stall, apart from garbage collection"],
  ["gcMs", ".gc", "Garbage collection during an event-loop stall"],
  ["markingMs", ".marking", "CPU time of an event-loop stall while V8 was marking the heap"],
  ["offCpuMs", ".off_cpu", "Time of an event-loop stall in which the process was not running"],
] as const;
const SUSPENSION = { workMs: 0, gcMs: 0, markingMs: 0, cause: "unknown", causeMs: 0 } as const;

/** Agents that are embedded in one process share its event loop, and therefore one sampler. */
const stallListeners = new Set<(stall: EventLoopStall) => void>();
let sampler: TickSampler | undefined;

function subscribeToStalls(listener: (stall: EventLoopStall) => void): Disposable {
  stallListeners.add(listener);
  sampler ??= new TickSampler((stall) => {
    for (const notify of stallListeners) notify(stall);
  }, pauseWhileMarking);
  return {
    [Symbol.dispose]() {
      stallListeners.delete(listener);
      if (stallListeners.size > 0) return;
      sampler?.[Symbol.dispose]();
      sampler = undefined;
      pauseWhileMarking(false);
    },
  };
}

/** Pauses long work while V8 marks the heap, if one page of a list could then stall for 100 ms. */
function pauseWhileMarking(isMarking: boolean): void {
  const longWork = getSharedBudget(realClock);
  if (isMarking && isAllocationSlowWhileMarking()) longWork.pause(MAX_MARKING_PAUSE_MS);
  else longWork.unpause();
}

/**
 * Exports event-loop stalls as metrics. It also measures the lateness of a timer once per second,
 * which reveals a process that was suspended while idle.
 */
export class EventLoopLagProbe implements EventLoopLagMonitor, Disposable {
  readonly #listeners = new Set<(stall: EventLoopStall) => void>();
  readonly #lag: Histogram;
  readonly #subscriptions: (Disposable | undefined)[] = [];
  #timer: NodeJS.Timeout | undefined;
  #dueAt = 0;
  /** The event loop's expected total idle time when the probe's timer fires. */
  #maxIdleMs = 0;
  readonly #record: (stall: EventLoopStall) => void;

  constructor(metrics: Metrics) {
    this.#lag = metrics.histogram("runtime.loop_lag", "Event-loop lag in milliseconds");
    const parts = STALL_PARTS.map(([field, suffix, help]) => ({
      field,
      samples: metrics.histogram(`runtime.stall${suffix}`, `${help}, in milliseconds`),
      longest: metrics.gauge(
        `runtime.longest_stall${suffix}`,
        `${help}: the maximum of the last minute, in milliseconds`,
      ),
      recent: new SlidingMaximum(),
    }));
    this.#record = (stall) => {
      for (const { field, samples, recent } of parts) {
        samples.observe(stall[field]);
        recent.add(stall[field]);
      }
      if (stall.totalMs > EVENT_LOOP_STALL_THRESHOLD_MS)
        for (const listener of this.#listeners) listener(stall);
    };
    this.#subscriptions.push(
      subscribeToStalls(this.#record),
      metrics.beforeReading?.(() => {
        for (const { longest, recent } of parts) longest.set(recent.read());
      }),
    );
    this.#wait(performance.now());
  }

  onStall(listener: (stall: EventLoopStall) => void): Disposable {
    this.#listeners.add(listener);
    return { [Symbol.dispose]: () => void this.#listeners.delete(listener) };
  }

  [Symbol.dispose](): void {
    clearTimeout(this.#timer);
    for (const subscription of this.#subscriptions) subscription?.[Symbol.dispose]();
    this.#listeners.clear();
  }

  #wait(now: number): void {
    const waitMs = getDelayUntilNextPeriodMs(now, EVENT_LOOP_PROBE_INTERVAL_MS);
    this.#dueAt = now + waitMs;
    this.#maxIdleMs = performance.nodeTiming.idleTime + waitMs;
    this.#timer = setTimeout(() => this.#probe(), waitMs).unref();
  }

  #probe(): void {
    const now = performance.now();
    this.#lag.observe(Math.max(0, now - this.#dueAt));
    // The loop does not sleep past a timer, so the process was not running during the excess.
    const totalMs = performance.nodeTiming.idleTime - this.#maxIdleMs;
    if (totalMs > EVENT_LOOP_STALL_THRESHOLD_MS)
      this.#record({ ...SUSPENSION, totalMs, offCpuMs: totalMs });
    this.#wait(now);
    sampler?.poll();
  }
}

/** The maximum of the values that were added in the last `LONGEST_STALL_WINDOW_MS`. */
class SlidingMaximum {
  /** Oldest first, with decreasing values. */
  #candidates: { readonly at: number; readonly value: number }[] = [];

  add(value: number): void {
    const larger = this.#listUnexpired().filter((candidate) => candidate.value > value);
    this.#candidates = [...larger, { at: performance.now(), value }];
  }

  read(): number {
    return this.#listUnexpired()[0]?.value ?? 0;
  }

  #listUnexpired(): { readonly at: number; readonly value: number }[] {
    const cutoff = performance.now() - LONGEST_STALL_WINDOW_MS;
    return this.#candidates.filter(({ at }) => at > cutoff);
  }
}
