// Preloaded into an agent. Appends its live heap and buffers, in bytes, to a file at an interval.
import { appendFileSync } from "node:fs";
import { isMainThread } from "node:worker_threads";

const { SOAK_HEAP_FILE, SOAK_HEAP_INTERVAL_MS } = process.env;

function recordLiveBytes() {
  // Buffers are freed in the background, and the second collection waits for that.
  globalThis.gc();
  globalThis.gc();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  appendFileSync(SOAK_HEAP_FILE, `${heapUsed + arrayBuffers}\n`);
}

if (isMainThread) setInterval(recordLiveBytes, Number(SOAK_HEAP_INTERVAL_MS)).unref();
