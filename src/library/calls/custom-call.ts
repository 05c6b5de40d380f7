import { rejectUnknownFields } from "../../api/client/index.ts";
import { combineSignals } from "../../lib/util/async/abort.ts";
import { asPromise } from "../../lib/util/async/maybe-async.ts";
import {
  type CallContext,
  createCallSignal,
  type RetryOptions,
  runServiceCall,
} from "./service-call.ts";

export interface ServiceCallOptions extends RetryOptions {
  /** Allows the function to run again after a failure. Defaults to false. */
  readonly idempotent?: boolean | undefined;
  /** Returns false for an error that is not the instance's fault, and thus is not retried. */
  readonly isFailure?: ((error: unknown) => boolean) | undefined;
  /** Cancels the call, which then rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
  /** Timeout for all attempts together. By default there is no timeout. */
  readonly timeoutMs?: number | undefined;
}

const OPTIONS = ["idempotent", "isFailure", "signal", "timeoutMs", "maxAttempts", "hedgeAfterMs"];

/** Runs a user's function with an instance. Aborts every attempt whose result is not returned. */
export async function callService<I, T>(
  context: CallContext<I>,
  attempt: (instance: I, signal: AbortSignal) => T | Promise<T>,
  options: ServiceCallOptions,
): Promise<T> {
  rejectUnknownFields("A call of a service", options, OPTIONS);
  const signal = createCallSignal(options);
  const isIdempotent = Boolean(options.idempotent);
  const send = (instance: I, discarded: AbortSignal): Promise<T> =>
    new Promise((resolve, reject) => {
      // The function may ignore its signal.
      const ended = combineSignals(signal, discarded);
      const cancel = (): void => reject(ended.reason);
      ended.addEventListener("abort", cancel, { once: true });
      asPromise(() => attempt(instance, discarded))
        .then(resolve, reject)
        .finally(() => ended.removeEventListener("abort", cancel));
    });
  return runServiceCall(context, {
    options,
    signal,
    isHedged: isIdempotent && options.hedgeAfterMs !== undefined,
    // Even a connection error is unsafe to retry, because the function may have sent an earlier
    // request.
    mayRepeat: () => isIdempotent,
    send,
    isFailure: options.isFailure ?? (() => true),
    isRefusal: () => false,
    isServerError: () => false,
  });
}
