/** Waits for `ms` milliseconds, or until `signal` is aborted. */
export async function sleepUnlessAborted(ms: number, signal?: AbortSignal): Promise<void> {
  // Imported lazily because most commands never wait.
  const platform = await import("../../lib/platform/index.ts");
  await platform.sleepUnlessAborted(platform.realClock, ms, signal);
}
