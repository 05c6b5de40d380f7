import {
  parseCommonWatchParams,
  parseWatchPlan,
  rejectUnknownWatchParams,
  type WatchEvent,
  WatchParameters,
  WatchStateMachine,
} from "../../agent/watch/index.ts";
import { emitWarning } from "../../lib/platform/dial/index.ts";
import { assertNever } from "../../lib/util/assert.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { JsonValue } from "../../lib/util/json.ts";
import {
  type Client,
  isHiddenResult,
  isTransient,
  rejectUnknownFields,
  runBlockingQuery,
  sleepUnlessAborted,
  warnOnce,
} from "../client/index.ts";
import { runCallback } from "./callbacks.ts";
import { waitToRetry } from "./retry.ts";

/** A watch specification, with the same parameters as `kvorum watch`. */
export type WatchRequest = {
  readonly datacenter?: string;
  /** Allows any server to respond, even if its data is stale. */
  readonly stale?: boolean;
} & (
  | { readonly type: "key"; readonly key: string }
  | { readonly type: "keyprefix"; readonly prefix: string }
  | { readonly type: "services" | "nodes" }
  | {
      readonly type: "service";
      readonly service: string;
      readonly tag?: string | readonly string[];
      readonly passingonly?: boolean;
    }
  | { readonly type: "checks"; readonly service?: string; readonly state?: string }
  | { readonly type: "event"; readonly name?: string }
  | { readonly type: "problems"; readonly service?: string }
);

export interface WatchOptions {
  /** Ends the watch. */
  readonly signal?: AbortSignal;
  /**
   * Receives the error of each failed query, which is then retried. Without it, a refusal such as
   * that of a deleted token is a process warning.
   */
  readonly onError?: (error: KvorumError) => void;
}

const WAIT = "1m";
/** Detects an agent that has stopped responding. It allows for the transfer of a large result. */
const QUERY_TIMEOUT_MS = 120_000;

/**
 * Yields the current result, then a new one after each change, until `signal` is aborted. Rejects
 * if the first query fails; later queries are retried because the agent may be restarting. Throws
 * `KvorumError` with code `config` for an invalid request.
 */
export async function* watchQuery<T>(
  client: Client,
  request: WatchRequest,
  options: WatchOptions,
  decode: (value: JsonValue) => T,
): AsyncGenerator<T, void, undefined> {
  rejectUnknownFields("A watch", options, ["signal", "onError"]);
  const { signal = new AbortController().signal, onError } = options;
  const from = new WatchParameters({ ...request });
  const plan = parseWatchPlan(from, parseCommonWatchParams(from));
  rejectUnknownWatchParams(from);
  const core = new WatchStateMachine({
    plan,
    digest: (text) => text,
    seen: undefined,
    fireAtStart: true,
  });
  const inheritsStale = "stale" in plan.question.query && request.stale === undefined;
  const consistency = inheritsStale ? client.readQuery : {};
  const question = {
    ...plan.question,
    query: { ...plan.question.query, ...consistency, wait: WAIT },
  };
  const query = async (index: string | undefined): ReturnType<typeof runBlockingQuery> => {
    const limits = { signal, timeoutMs: QUERY_TIMEOUT_MS };
    const result = await runBlockingQuery(client, question, { index, ...limits });
    if (result.warning !== undefined) warnOnce(result.warning);
    return result;
  };
  // Undefined until the first response.
  let report: ReturnType<typeof createErrorReporter> | undefined;
  let event: WatchEvent = { kind: "begin" };
  while (!signal.aborted) {
    for (const effect of core.step(event)) {
      switch (effect.kind) {
        case "ask":
          try {
            event = { kind: "answered", ...(await query(effect.index)) };
            report = createErrorReporter(question.path, onError);
          } catch (error) {
            if (signal.aborted) return;
            // The agent has responded, so the watch starts, and waits for the permission.
            if (isHiddenResult(error)) report ??= createErrorReporter(question.path, onError);
            if (report === undefined || !(error instanceof KvorumError)) throw error;
            report(error);
            event = { kind: "failed" };
          }
          break;
        case "handle":
          yield decode(effect.value);
          event = { kind: "handled" };
          break;
        case "wait":
          // The backoff reaches minutes, which would delay changes long after an outage has ended.
          if (effect.failed) await waitToRetry(signal);
          else await sleepUnlessAborted(effect.ms, signal);
          event = { kind: "waited" };
          break;
        case "remember":
          break;
        default:
          assertNever(effect);
      }
    }
  }
}

/** Returns a function that passes errors to `onError`, or else warns of the first refusal. */
export function createErrorReporter(
  subject: string,
  onError: WatchOptions["onError"],
): (error: KvorumError) => void {
  let hasWarned = false;
  const warnIfRefused = (error: KvorumError): void => {
    if (hasWarned || isTransient(error)) return;
    hasWarned = true;
    emitWarning(`The watch of ${subject} is out of date: ${error.message}`);
  };
  return (error) => runCallback(onError ?? warnIfRefused, error);
}
