/** A monotonic clock. It is declared here to keep `lib/platform` out of the package's types. */
export interface MonotonicClock {
  now(): number;
  after(ms: number, callback: () => void): Disposable;
}

/** Returns the system clock. */
export async function loadClock(): Promise<MonotonicClock> {
  const { realClock } = await import("./clock.ts");
  return realClock;
}

/** Waits for `ms` milliseconds, or until `signal` is aborted. */
export async function sleepUnlessAborted(ms: number, signal?: AbortSignal): Promise<void> {
  // Imported lazily because most commands never wait.
  const platform = await import("./clock.ts");
  await platform.sleepUnlessAborted(platform.realClock, ms, signal);
}
