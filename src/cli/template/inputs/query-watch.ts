import { ListParser, sleepUnlessAborted } from "../../../api/client/index.ts";
import { type InputVersion, waitToRetry } from "../../../api/mirror/index.ts";
import { deepEqual } from "../../../lib/util/deep-equal.ts";
import { JsonSyntaxError } from "../../../lib/util/encoding/json-parse.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import { FileError } from "../../../lib/util/file-error.ts";
import type { JsonValue } from "../../../lib/util/json.ts";
import type { Query, QueryContext, QueryResult, SharedQueryContext } from "./queries.ts";

/** Avoids a busy loop if a query returns the same index without blocking. */
const UNCHANGED_DELAY_MS = 100;

export interface InputListener {
  /** Runs after each new result or new error, and when an error ends. */
  readonly onChange: () => void;
  /** Runs when an unchanged result has a new version. */
  readonly onVersions: () => void;
}

/** Keeps the result of one query current, and retries every failure. */
export class QueryWatch implements Disposable {
  /** Why the result is missing or may be out of date. */
  error: Error | undefined;
  /** Resolves when the watch has stopped. Rejects only for a bug. */
  readonly ended: Promise<void>;
  readonly service: Query["service"];
  readonly #stop = new AbortController();
  #result: QueryResult | undefined;
  #decoded: { readonly value: unknown } | undefined;

  constructor(query: Query, context: SharedQueryContext, listener: InputListener) {
    this.service = query.service;
    const own = { signal: this.#stop.signal, parser: new ListParser() };
    this.ended = this.#follow(query, { ...context, ...own }, listener);
  }

  get isLoading(): boolean {
    return this.#result === undefined && this.error === undefined;
  }

  /** The version of the last result, if the query reads a service. */
  get version(): InputVersion | undefined {
    const [Name, Version] = [this.service?.name, this.#result?.version];
    if (Name === undefined || Version === undefined) return undefined;
    return { Kind: "service", Name, Version };
  }

  /** The last result if it is text, such as a file's content. */
  get text(): string {
    return typeof this.#result?.value === "string" ? this.#result.value : "";
  }

  /** Returns the last result, which is decoded only once. Every call must pass the same decoder. */
  get<T>(decode: (json: JsonValue) => T): T | undefined {
    if (this.#result !== undefined) this.#decoded ??= { value: decode(this.#result.value) };
    return this.#decoded?.value as T | undefined;
  }

  [Symbol.dispose](): void {
    this.#stop.abort();
  }

  async #follow(query: Query, context: QueryContext, listener: InputListener): Promise<void> {
    const { onChange, onVersions } = listener;
    const { signal } = context;
    while (!signal.aborted) {
      try {
        // After a failure, another agent or a restored store may answer, so the read must not block.
        const index = this.error === undefined ? this.#result?.index : undefined;
        const result = await query.read(context, index);
        const isNew = !deepEqual(result.value, this.#result?.value);
        const hasRecovered = this.error !== undefined;
        const hasNewVersion = result.version !== this.#result?.version;
        this.#result = result;
        this.error = undefined;
        if (isNew) this.#decoded = undefined;
        if (isNew || hasRecovered) onChange();
        else if (hasNewVersion) onVersions();
        const pauseMs = query.pollMs ?? (result.index === index ? UNCHANGED_DELAY_MS : 0);
        if (pauseMs > 0) await sleepUnlessAborted(pauseMs, signal);
      } catch (error) {
        if (signal.aborted) return;
        if (!isOperationalError(error)) throw error;
        const isNew = error.message !== this.error?.message;
        this.error = error;
        if (isNew) onChange();
        await waitToRetry(signal);
      }
    }
  }
}

function isOperationalError(error: unknown): error is Error {
  return [KvorumError, FileError, JsonSyntaxError].some((type) => error instanceof type);
}
