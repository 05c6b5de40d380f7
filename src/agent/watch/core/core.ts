import { assert, assertNever } from "../../../lib/util/assert.ts";
import { isJsonArray, isJsonObject, type JsonValue, writeJson } from "../../../lib/util/json.ts";
import { applyOutputSchema } from "./schema.ts";
import type {
  WatchCheckpoint,
  WatchEffect,
  WatchEvent,
  WatchPlan,
  WatchVersions,
} from "./types.ts";

/**
 * Backoff after a failed query: the base times the square of the failure count, up to the maximum.
 * Matches Consul.
 */
const RETRY_BASE_MS = 5_000;
const RETRY_MAX_MS = 180_000;
/**
 * Pause after a response with an unchanged index, to avoid a busy loop against an agent that does
 * not block.
 */
const UNCHANGED_INDEX_RETRY_DELAY_MS = 1_000;

export interface WatchOptions {
  readonly plan: WatchPlan;
  /** Hashes a result for change detection. */
  readonly digest: (text: string) => string;
  /** State saved by a previous run, if any. */
  readonly seen: WatchCheckpoint | undefined;
  /**
   * Whether to pass the first result to the handler even if it is unchanged or, for event watches,
   * empty.
   */
  readonly fireAtStart: boolean;
}

/**
 * The state machine of one watch. It repeats a blocking query and runs the handler when the result
 * changes. Handler runs never overlap; changes during a run are delivered in the next one.
 */
export class WatchStateMachine {
  readonly #plan: WatchPlan;
  readonly #digest: (text: string) => string;
  #seen: WatchCheckpoint | undefined;
  /** Whether the next result goes to the handler even if it is unchanged. */
  #unconditional: boolean;
  /** Index for the next blocking query, or `undefined` to query without blocking. */
  #index: string | undefined;
  /** The result that the handler has yet to accept, and the state to save when it does. */
  #undelivered: { readonly run: WatchEffect; readonly seen: WatchCheckpoint } | undefined;
  #failures = 0;
  #versions: WatchVersions = { inUse: undefined, seen: undefined, rejected: undefined };

  constructor({ plan, digest, seen, fireAtStart }: WatchOptions) {
    this.#plan = plan;
    this.#digest = digest;
    this.#seen = seen;
    this.#unconditional = fireAtStart;
  }

  /** Whether a handler runs until it succeeds. An event is a command, so its handler runs once. */
  get retriesHandler(): boolean {
    return this.#plan.type !== "event";
  }

  get versions(): WatchVersions {
    return this.#versions;
  }

  step(event: WatchEvent): readonly WatchEffect[] {
    switch (event.kind) {
      case "begin":
      case "waited":
        return [this.#nextQuery()];
      case "answered": {
        const effects = this.#handleResult(event.index, event.value);
        this.#recordVersion(
          event.version,
          effects.some(({ kind }) => kind === "handle"),
        );
        return effects;
      }
      case "failed":
        return this.#failed();
      case "handled":
        return this.retriesHandler ? this.#handled() : [this.#nextQuery()];
      case "rejected":
        return this.retriesHandler ? this.#rejected() : [this.#nextQuery()];
      case "retry":
        assert(this.#undelivered !== undefined, "only a failed handler is retried");
        return [this.#undelivered.run];
      default:
        return assertNever(event);
    }
  }

  #handleResult(index: string, value: JsonValue): readonly WatchEffect[] {
    this.#failures = 0;
    const before = this.#index;
    // The query timed out, or the route does not support blocking. Pause to avoid a busy loop.
    const { pollMs = UNCHANGED_INDEX_RETRY_DELAY_MS } = this.#plan.question;
    if (index === before) return [{ kind: "wait", ms: pollMs, failed: false }];
    // Reset if the index went backward, which indicates a snapshot restore. Event indexes are
    // unordered.
    this.#index =
      this.#ordered && before !== undefined && BigInt(index) < BigInt(before) ? undefined : index;
    const isEvent = this.#plan.type === "event";
    const fresh = isEvent ? this.#getNewEvents(value) : value;
    const known = isEvent && isJsonArray(fresh) && fresh.length === 0;
    const normalized = fresh === null ? null : applyOutputSchema(fresh, this.#plan.schema);
    const text = writeJson(normalized);
    const digest = this.#digest(text);
    const isUnchanged = this.#undelivered
      ? digest === this.#undelivered.seen.digest
      : !isEvent && digest === this.#seen?.digest;
    if (!this.#unconditional && (known || isUnchanged)) return [this.#nextQuery()];
    this.#unconditional = false;
    const event =
      isEvent && isJsonArray(fresh) ? getEventId(fresh.at(-1)) || (this.#seen?.event ?? "") : "";
    const run = { kind: "handle", index, value: normalized, text } as const;
    if (this.retriesHandler) {
      this.#undelivered = { run, seen: { digest, event } };
      return [run];
    }
    // The checkpoint comes first, because the handler may restart the agent.
    this.#seen = { digest, event };
    return [{ kind: "remember", seen: this.#seen }, run];
  }

  /** Records a result's version. If the handler is skipped, its last success or failure applies. */
  #recordVersion(seen: number | undefined, needsRun: boolean): void {
    const outcome = this.#undelivered === undefined ? { inUse: seen } : { rejected: seen };
    this.#versions = { ...this.#versions, seen, ...(!needsRun && outcome) };
  }

  #handled(): readonly WatchEffect[] {
    assert(this.#undelivered !== undefined, "a handler must start before it finishes");
    this.#seen = this.#undelivered.seen;
    this.#undelivered = undefined;
    this.#versions = { ...this.#versions, inUse: this.#versions.seen, rejected: undefined };
    return [{ kind: "remember", seen: this.#seen }, this.#nextQuery()];
  }

  #rejected(): readonly WatchEffect[] {
    this.#versions = { ...this.#versions, rejected: this.#versions.seen };
    if (!this.#seen?.digest) return [this.#nextQuery()];
    // The handler may have done part of its work, so the previous result is no longer in effect.
    this.#seen = { ...this.#seen, digest: "" };
    return [{ kind: "remember", seen: this.#seen }, this.#nextQuery()];
  }

  #failed(): readonly WatchEffect[] {
    this.#failures += 1;
    this.#index = undefined;
    const ms = Math.min(RETRY_BASE_MS * this.#failures ** 2, RETRY_MAX_MS);
    return [{ kind: "wait", ms, failed: true }];
  }

  /**
   * Returns the events after the last handled event. If that event is no longer in the list,
   * returns all events.
   */
  #getNewEvents(value: JsonValue): readonly JsonValue[] {
    const events = isJsonArray(value) ? value : [];
    const known = events.findIndex(
      (event) => getEventId(event) !== "" && getEventId(event) === this.#seen?.event,
    );
    return events.slice(known + 1);
  }

  #nextQuery(): WatchEffect {
    return { kind: "ask", index: this.#index };
  }

  get #ordered(): boolean {
    return this.#plan.type !== "event" && this.#plan.question.blocking === "index";
  }
}

function getEventId(event: JsonValue | undefined): string {
  return isJsonObject(event) ? String(event["ID"] ?? "") : "";
}
