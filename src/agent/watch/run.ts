import { assertNever } from "../../lib/util/assert.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { JsonValue } from "../../lib/util/json.ts";
import type {
  WatchCheckpoint,
  WatchEffect,
  WatchEvent,
  WatchQuery,
  WatchStateMachine,
} from "./core/index.ts";

/** The input to a handler: the result as a value and as compact JSON, with its index. */
export interface WatchHandlerInput {
  readonly index: string;
  readonly value: JsonValue;
  readonly text: string;
}

/** The I/O that a watch depends on. */
export interface WatchDeps {
  /** Queries the agent, without blocking if `index` is `undefined`. Rejects with `KvorumError`. */
  ask(
    question: WatchQuery,
    options: { readonly index: string | undefined; readonly signal: AbortSignal },
  ): Promise<{ value: JsonValue; index: string }>;
  /** Runs the handler and waits for it. Returns false to stop the watch. */
  handle(change: WatchHandlerInput, signal: AbortSignal): Promise<boolean>;
  remember(seen: WatchCheckpoint): Promise<void>;
  /** Resolves after `ms` or when the signal aborts. */
  pause(ms: number, signal: AbortSignal): Promise<void>;
  /** Reports a failed query and the delay before the retry. */
  failed(error: KvorumError, retryInMs: number): void;
}

/**
 * Runs a watch until the signal aborts or the handler stops it. Retries on `KvorumError` and
 * rejects on any other error.
 */
export async function runWatch(
  core: WatchStateMachine,
  question: WatchQuery,
  deps: WatchDeps,
  signal: AbortSignal,
): Promise<void> {
  let lastError: KvorumError | undefined;
  const perform = async (effect: WatchEffect): Promise<WatchEvent | undefined | "end"> => {
    switch (effect.kind) {
      case "ask":
        try {
          return {
            kind: "answered",
            ...(await deps.ask(question, { index: effect.index, signal })),
          };
        } catch (error) {
          if (!(error instanceof KvorumError)) throw error;
          lastError = error;
          return { kind: "failed" };
        }
      case "handle":
        // An aborted run does not count as handled, so the change is delivered again.
        return (await deps.handle(effect, signal)) && !signal.aborted ? { kind: "handled" } : "end";
      case "remember":
        await deps.remember(effect.seen);
        return undefined;
      case "wait":
        if (effect.failed && lastError !== undefined && !signal.aborted)
          deps.failed(lastError, effect.ms);
        await deps.pause(effect.ms, signal);
        return { kind: "waited" };
      default:
        return assertNever(effect);
    }
  };
  let next: WatchEvent = { kind: "begin" };
  while (!signal.aborted) {
    for (const effect of core.step(next)) {
      if (signal.aborted && effect.kind !== "remember") return;
      const event = await perform(effect);
      if (event === "end") return;
      if (event !== undefined) next = event;
    }
  }
}
