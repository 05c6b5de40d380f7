import { readdirSync } from "node:fs";
import { PerformanceObserver } from "node:perf_hooks";
import { getHeapStatistics } from "node:v8";
import { getDelayUntilNextPeriodMs } from "../time/recurring.ts";
import type { MetricsRegistry } from "./metrics.ts";

const ROTATE_INTERVAL_MS = 1000;

/** Registers the process's runtime metrics, using Consul's names where an equivalent exists. */
export function registerRuntimeMetrics(metrics: MetricsRegistry): Disposable {
  declareMemory(metrics);
  declareProcess(metrics);
  const gc = observeGarbageCollection(metrics);
  const schedule = (): NodeJS.Timeout =>
    setTimeout(rotate, getDelayUntilNextPeriodMs(performance.now(), ROTATE_INTERVAL_MS)).unref();
  const rotate = (): void => {
    timer = schedule();
    metrics.rotateInterval();
  };
  let timer = schedule();
  return {
    [Symbol.dispose]() {
      gc.disconnect();
      clearTimeout(timer);
    },
  };
}

function declareMemory(metrics: MetricsRegistry): void {
  const used = metrics.gauge("runtime.alloc_bytes", "Bytes of heap in use");
  const total = metrics.gauge("runtime.sys_bytes", "Resident set size in bytes");
  const limit = metrics.gauge("runtime.heap_limit_bytes", "Heap size limit in bytes");
  const outside = metrics.gauge("runtime.external_bytes", "Bytes of buffers outside the heap");
  metrics.beforeReading(() => {
    const memory = process.memoryUsage();
    used.set(memory.heapUsed);
    total.set(memory.rss);
    outside.set(memory.external);
    limit.set(getHeapStatistics().heap_size_limit);
  });
}

function declareProcess(metrics: MetricsRegistry): void {
  const cpu = metrics.gauge(
    "process.cpu_seconds",
    "User and system CPU time since startup, in seconds",
  );
  const started = metrics.gauge("process.start_time_seconds", "Process start time in Unix seconds");
  const openFiles = metrics.gauge(
    "process.open_fds",
    "Open file descriptors, or 0 if the system does not report them",
  );
  const busy = metrics.gauge(
    "runtime.loop_utilization",
    "Fraction of time the event loop has been busy since startup, from 0 to 1",
  );
  const info = metrics.gauge("runtime.info", "Always 1; the label holds the Node version", {
    version: process.version,
  });
  started.set(Math.round(Date.now() / 1000 - process.uptime()));
  metrics.beforeReading(() => {
    const { user, system } = process.cpuUsage();
    cpu.set((user + system) / 1e6);
    openFiles.set(countOpenFiles());
    busy.set(performance.eventLoopUtilization().utilization);
    info.set(1);
  });
}

function observeGarbageCollection(metrics: MetricsRegistry): PerformanceObserver {
  const pause = metrics.histogram(
    "runtime.gc_pause_ns",
    "Garbage collection pauses in nanoseconds",
  );
  const pauses = metrics.gauge(
    "runtime.total_gc_pause_ns",
    "Total garbage collection pause time since startup, in nanoseconds",
  );
  const runs = metrics.gauge("runtime.total_gc_runs", "Garbage collections since startup");
  let totalNs = 0;
  let count = 0;
  const observer = new PerformanceObserver((list) => {
    for (const entry of list.getEntries()) {
      pause.observe(entry.duration * 1e6);
      totalNs += entry.duration * 1e6;
      count++;
    }
    pauses.set(totalNs);
    runs.set(count);
  });
  observer.observe({ entryTypes: ["gc"] });
  return observer;
}

function countOpenFiles(): number {
  try {
    return readdirSync("/proc/self/fd").length;
  } catch {
    return 0; // This system has no /proc.
  }
}
