import { createChildAbortController, raceWithAbortSignal } from "../../../lib/util/async/abort.ts";
import { CancelledError, KvorumError } from "../../../lib/util/errors.ts";
import { DESTINATION_TIMEOUT_MS, MIN_UPLOAD_BYTES_PER_MS } from "../limits.ts";
import type { DestinationOptions } from "./interfaces.ts";

export interface Operation {
  /** Aborts when the caller has stopped waiting. */
  readonly signal: AbortSignal;
  /** Restarts the deadline, and adds the time to transfer `pendingBytes`. */
  extend(pendingBytes: number): void;
}

/** Runs `work`, and rejects at the deadline or on cancellation even if `work` never settles. */
export async function runWithDeadline<T>(
  { platform, signal = new AbortController().signal }: DestinationOptions,
  location: string,
  work: (operation: Operation) => Promise<T>,
): Promise<T> {
  if (signal.aborted) throw new CancelledError();
  using controller = createChildAbortController(signal);
  let timer: Disposable | undefined;
  const extend = (pendingBytes: number): void => {
    controller.signal.throwIfAborted();
    timer?.[Symbol.dispose]();
    const timeoutMs = DESTINATION_TIMEOUT_MS + Math.floor(pendingBytes / MIN_UPLOAD_BYTES_PER_MS);
    timer = platform.clock.after(timeoutMs, () => controller.abort());
  };
  extend(0);
  try {
    const result = work({ signal: controller.signal, extend });
    return await raceWithAbortSignal(result, controller.signal);
  } catch (error) {
    if (signal.aborted || !controller.signal.aborted) throw error;
    throw new KvorumError("timeout", `"${location}" did not respond in time`);
  } finally {
    timer?.[Symbol.dispose]();
  }
}
