import { createTimeoutSignal } from "../../lib/platform/dial/index.ts";
import { parseSingleJsonValue } from "../../lib/util/encoding/json-parse.ts";
import { ignoreOperationalError, KvorumError } from "../../lib/util/errors.ts";
import {
  asJsonObject,
  asString,
  isJsonArray,
  type JsonObject,
  type JsonValue,
} from "../../lib/util/json.ts";
import { buildKvUrlPath } from "../../lib/util/net/kv-url-path.ts";
import { type BlockingQueryEndpoint, runBlockingQuery } from "./blocking.ts";
import { Client, type Query } from "./client.ts";
import { createDenialError, isHiddenResult, isRefusal } from "./denial.ts";
import {
  isAgentAbsent,
  isRateLimited,
  isTransient,
  StatusError,
  TransportError,
} from "./errors.ts";
import { HiddenKeyCheck, HiddenNodeCheck, type HiddenRowCheck } from "./hidden-rows.ts";
import { ListParser } from "./list-parser.ts";
import type { ServerEvent } from "./server-events.ts";
import { sleepUnlessAborted } from "./sleep.ts";
import { SILENCE_TIMEOUT_MS, StreamConnection } from "./stream-connection.ts";

/** A state of the store, from which a later stream can resume. */
export interface ChangePosition {
  readonly index: string;
  /** Tells equal indexes of different clusters apart. */
  readonly epoch?: string | undefined;
}

/** An event of a change stream. */
export type ChangeEvent<Entry, Change> =
  /** A listing begins, because of `start`, `too-old`, `restored`, `permissions` or `no-stream`. */
  | { readonly type: "reset"; readonly reason: string }
  /** A page of the listing. */
  | { readonly type: "list"; readonly entries: readonly Entry[] }
  /** The listing is complete, or a resumed stream has caught up. */
  | ({ readonly type: "synced" } & ChangePosition)
  /** The changes of one write or transaction, in order. */
  | ({ readonly type: "change"; readonly changes: readonly Change[] } & ChangePosition)
  /** Nothing has changed up to `index`. */
  | ({ readonly type: "progress" } & ChangePosition);

type JsonEvent = ChangeEvent<JsonValue, JsonValue>;

/** `periodic` queries hold no connection, for an agent that has none to spare. */
type PollMode = "blocking" | "periodic";

export interface FeedRequest {
  readonly kind: "kv" | "service";
  /** The key prefix, or the service's name. */
  readonly name: string;
  readonly query: Query;
  readonly index?: string | undefined;
  readonly epoch?: string | undefined;
  /** If false, the feed uses only blocking queries. */
  readonly stream?: boolean | undefined;
  /** Receives listings at full speed, for a consumer that may be slow. */
  readonly readsAhead?: boolean;
  /**
   * Set if the consumer never modifies a row. Listings of blocking queries then share their rows.
   */
  readonly sharesRows?: boolean;
  /** Returns the keys that ACLs must not hide. A listing that hides one gets no `synced`. */
  readonly getRequiredKeys?: (() => readonly string[]) | undefined;
  /** Receives each error that is retried, and each `denial`. */
  readonly onError: (error: KvorumError) => void;
}

/** How long an event may be overdue. It is longer if falling back would lose the position. */
const PATIENCE_MS = { listing: 500, resuming: 5_000 };
/** How often a first listing is retried if it breaks off, or meets a rate limit. */
const MAX_START_RETRIES = 3;
/** The statuses with which a proxy reports its own failures. */
const GATEWAY_STATUSES = [502, 503, 504];
const RETRY_DELAY_MS = 1_000;
/** Avoids a busy loop if a query returns the same index without blocking. */
const UNCHANGED_DELAY_MS = 100;
/** How long blocking queries replace a stream before it is tried again. */
const FALLBACK_MS = 60_000;
/** The timeouts allow for the jitter that servers add, and for the transfer of a large prefix. */
const BLOCKING_LIMITS = {
  kv: { wait: "1m", timeoutMs: 120_000 },
  service: { wait: "15s", timeoutMs: SILENCE_TIMEOUT_MS },
};

/**
 * Follows a key prefix or a service through outages. If no stream is available, it reports each
 * result of a blocking query as a new listing.
 *
 * It yields only an agent's permitted answers, so a consumer keeps its data through anything else.
 * A consumer that is denied before it has any data starts with an empty listing.
 */
export class ChangeFeed {
  /** Set while the token may read none of the data, or has lost a required part of it. */
  denial: KvorumError | undefined;
  /** Whether the consumer has data. From then on, all failures are retried. */
  hasStarted = false;
  readonly #client: Client;
  readonly #request: FeedRequest;
  readonly #canStream: boolean;
  readonly #hiddenRows: HiddenRowCheck | undefined;
  /** Where a stream resumes, or `undefined` if it must list first. */
  #position: ChangePosition | undefined;
  /** The token for which the position is valid. */
  #token: string | undefined;
  /** Whether a token has ever reached the agent. A proxy that always drops it hides no known key. */
  #hasDeliveredToken = false;
  /** Whether the current attempt has received an event. */
  #hasEvents = false;
  /** Blocking queries replace the stream until `end` aborts. */
  #fallback: { readonly mode: PollMode; readonly end: AbortSignal } | undefined;
  /** Holds the last result of a blocking query, until a stream works. */
  #parser: ListParser | undefined;

  constructor(client: Client, request: FeedRequest) {
    const { index = "0", epoch, query, stream = true } = request;
    this.#client = client;
    this.#request = request;
    this.#position = index === "0" ? undefined : { index, epoch };
    this.#token = Client.getOptions(client).token;
    this.#canStream = stream && !query["near"] && !query["filter"];
    if (request.kind === "service") this.#hiddenRows = new HiddenNodeCheck();
    else if (request.getRequiredKeys)
      this.#hiddenRows = new HiddenKeyCheck(request.getRequiredKeys);
  }

  /**
   * Yields events until `signal` aborts. A later call continues after them. Rejects with a client
   * error if it fails or is canceled before the feed has started.
   */
  async *follow(signal: AbortSignal): AsyncGenerator<JsonEvent, void, undefined> {
    let startRetries = MAX_START_RETRIES;
    do {
      this.#hasEvents = false;
      if (this.#fallback?.end.aborted) this.#fallback = undefined;
      try {
        const mode = this.#fallback?.mode ?? (yield* this.#stream(signal));
        yield* this.#poll(mode, signal);
      } catch (error) {
        if (!signal.aborted) this.#fallback = undefined;
        const isInterrupted = this.#hasEvents ? isTransient(error) : isRateLimited(error);
        const retries = this.hasStarted || (isInterrupted && startRetries-- > 0);
        if (!retries || !(error instanceof KvorumError)) throw error;
        if (!signal.aborted) this.#request.onError(error);
        await sleepUnlessAborted(RETRY_DELAY_MS, signal);
        if (signal.aborted && !this.hasStarted) throw error;
      }
    } while (!signal.aborted);
  }

  /**
   * Reports whether the keys of this feed are still as they were at one of its positions, without
   * reading them. Returns false if it cannot tell. Rejects with a client error.
   */
  async isUnchangedSince(position: ChangePosition, signal: AbortSignal): Promise<boolean> {
    if (Client.getOptions(this.#client).token !== this.#token) return false;
    if (this.#position === undefined) {
      // Only an equal index proves it, because a restore brings older indexes back.
      const query = { ...this.#request.query, keys: true, separator: "/", limit: 1 };
      const options = { query, signal, timeoutMs: SILENCE_TIMEOUT_MS };
      const response = await this.#client.call("GET", this.#readPath, options);
      const isResult = response.status === 200 || response.status === 404;
      return isResult && response.headers["x-consul-index"] === position.index;
    }
    // A resumed stream reports every change, restore and new permission before `synced`.
    for await (const { event } of this.#createConnection(position).read(signal))
      if (event !== "progress") return event === "synced";
    return false;
  }

  /** Yields a stream's events, and rejects when it ends. Returns if there is no stream. */
  async *#stream(signal: AbortSignal): AsyncGenerator<JsonEvent, PollMode> {
    using slot = this.#canStream ? Client.reserveStream(this.#client) : undefined;
    if (slot === undefined) return "blocking";
    for (let isRetry = false; ; isRetry = true) {
      const { token } = Client.getOptions(this.#client);
      // Another token may see other rows.
      if (token !== this.#token) this.#position = undefined;
      this.#token = token;
      const connection = this.#createConnection(this.#position);
      try {
        yield* this.#readEvents(connection, signal);
        return "blocking";
      } catch (error) {
        if (this.#isUnsupported(connection, error)) return "blocking";
        if (this.#hasEvents || connection.stall || !mayAffectOnlyStreams(error)) throw error;
        // Two failures with a successful read between them are not an outage.
        if (isRetry) return isRateLimited(error) ? "periodic" : "blocking";
        if (!(await this.#probe(signal))) throw error;
      }
    }
  }

  #isUnsupported({ stall }: StreamConnection, error: unknown): boolean {
    if (stall !== undefined) return stall === "buffered" || this.#position === undefined;
    return isRefusal(error) && Client.getOptions(this.#client).token === this.#token;
  }

  #createConnection(position: ChangePosition | undefined): StreamConnection {
    const { kind, name, query, readsAhead = false } = this.#request;
    return new StreamConnection(this.#client, {
      path:
        kind === "kv"
          ? buildKvUrlPath(name).replace("/v1/", "/v1/changes/")
          : `/v1/changes/service/${encodeURIComponent(name)}`,
      query: {
        ...query,
        index: position?.index,
        epoch: position?.epoch ?? "",
        "check-auth": kind === "kv" && Boolean(this.#token),
      },
      readsAhead,
      probe: (signal) => this.#probe(signal),
      getPatienceMs: () => (this.#position ? PATIENCE_MS.resuming : PATIENCE_MS.listing),
    });
  }

  async *#readEvents(connection: StreamConnection, signal: AbortSignal): AsyncGenerator<JsonEvent> {
    /** The start of a listing, which is withheld until the listing proves to be permitted. */
    let reset: JsonEvent | undefined;
    for await (const fields of connection.read(signal)) {
      // A proxy's page can contain a line that looks like data.
      if (fields.event === undefined) continue;
      const data = asJsonObject(parseSingleJsonValue(fields.data));
      const event = decodeEvent(fields, data);
      if (event === undefined) continue;
      this.#hasEvents = true;
      this.#parser = undefined;
      if (signal.aborted) break;
      const denial = data["MissingPermission"]
        ? createDenialError(asString(data["MissingPermission"]))
        : (this.#findDroppedToken(data) ??
          (this.#hiddenRows && (await this.#findHiddenRows([event], signal))));
      if (event.type === "reset") {
        reset = event;
        this.#position = undefined;
        this.denial = undefined;
      } else if (denial !== undefined) {
        yield* this.#reportDenial(denial, [{ type: "reset", reason: "start" }, event]);
      } else if (this.denial !== undefined) {
        // The consumer has missed changes, so it needs a new listing.
        if (event.type === "change") break;
      } else if (event.type !== "list" || event.entries.length > 0) {
        if (reset !== undefined) yield reset;
        reset = undefined;
        if ("index" in event) this.#position = { index: event.index, epoch: event.epoch };
        this.hasStarted ||= event.type === "synced";
        yield event;
      }
    }
    if (this.#hasEvents) throw new TransportError("The stream has ended", { cause: signal.reason });
  }

  /** Returns a denial if ACLs hide keys because the token no longer reaches the agent. */
  #findDroppedToken({ HasToken }: JsonObject): KvorumError | undefined {
    this.#hasDeliveredToken ||= HasToken === true;
    if (HasToken !== false || !this.#hasDeliveredToken) return undefined;
    return new KvorumError(
      "permission-denied",
      "Permission denied: the token no longer reaches the agent. Let the proxy pass X-Consul-Token on",
    );
  }

  /** Records events. Returns a denial if they complete a listing in which ACLs hide known rows. */
  async #findHiddenRows(
    events: readonly JsonEvent[],
    signal: AbortSignal,
  ): Promise<KvorumError | undefined> {
    const check = this.#hiddenRows;
    if (check === undefined) return undefined;
    for (const event of events) {
      if (event.type === "reset") check.startListing();
      if (event.type === "list") for (const row of event.entries) check.addRow(row);
      if (event.type === "change")
        for (const change of event.changes) check.addRow(asJsonObject(change)["Entry"]);
      if (event.type !== "synced") continue;
      const { dc, stale } = this.#request.query;
      const options = { query: { dc, stale }, signal, timeoutMs: SILENCE_TIMEOUT_MS };
      return check.findDenial(this.#client, options, event.index);
    }
    return undefined;
  }

  /** Runs a blocking query. Rejects with a denial if ACLs hide all rows, or known ones. */
  async #query(
    endpoint: BlockingQueryEndpoint,
    request: { index: string | undefined; signal: AbortSignal; timeoutMs: number },
  ): Promise<{ readonly value: JsonValue; readonly index: string }> {
    if (this.#request.sharesRows) this.#parser ??= new ListParser();
    const options = { ...request, parser: this.#parser };
    const result = await runBlockingQuery(this.#client, endpoint, options);
    const listing = toListing(asList(result.value), result.index);
    const denial = await this.#findHiddenRows(listing, options.signal);
    if (denial !== undefined) throw denial;
    // The permission may be newer than the empty result.
    const mayBeOutdated = this.denial !== undefined && result.mayBeHidden;
    return mayBeOutdated ? runBlockingQuery(this.#client, endpoint, options) : result;
  }

  /** Reports a denial, and yields `emptyListing` if the consumer has no data yet. */
  *#reportDenial(denial: KvorumError, emptyListing: readonly JsonEvent[]): Generator<JsonEvent> {
    const hasData = this.hasStarted || (this.#request.index ?? "0") !== "0";
    this.denial = denial;
    this.hasStarted = true;
    this.#position = undefined;
    this.#request.onError(denial);
    if (!hasData) yield* emptyListing;
  }

  get #readPath(): string {
    const { kind, name } = this.#request;
    return kind === "kv" ? buildKvUrlPath(name) : `/v1/health/service/${encodeURIComponent(name)}`;
  }

  /** Reports whether an ordinary read gets a response, which may be a refusal. */
  async #probe(signal: AbortSignal): Promise<boolean> {
    const options = { query: this.#request.query, signal, timeoutMs: SILENCE_TIMEOUT_MS };
    // The agent would refuse an empty key without asking the servers.
    const path = this.#readPath === "/v1/kv/" ? "/v1/kv/_" : this.#readPath;
    const response = await this.#client.call("GET", path, options).catch(ignoreOperationalError);
    return response !== undefined && response.status < 500 && response.status !== 429;
  }

  /** Yields the results of blocking queries, until it is time to try a stream again. */
  async *#poll(mode: PollMode, signal: AbortSignal): AsyncGenerator<JsonEvent> {
    const { kind, name, query } = this.#request;
    const { wait, timeoutMs } = BLOCKING_LIMITS[kind];
    const isPeriodic = mode === "periodic";
    const endpoint = {
      path: this.#readPath,
      query: { ...query, wait: isPeriodic ? "1ms" : wait, recurse: kind === "kv" },
      blocking: "index",
      mayBeAbsent: kind === "kv",
      subject: kind === "kv" ? { prefix: name } : { service: name },
    } as const;
    this.#fallback ??= { mode, end: createTimeoutSignal(FALLBACK_MS) };
    const { end } = this.#fallback;
    let previous: string | undefined;
    let reportedDenial: string | undefined;
    while (!end.aborted || !this.#canStream) {
      const options = { index: previous, signal, timeoutMs };
      const result = await this.#query(endpoint, options).catch(returnDenial);
      if (result instanceof KvorumError) {
        if (result.detail !== reportedDenial) yield* this.#reportDenial(result, toListing([], "0"));
        reportedDenial = result.detail;
        previous = undefined;
        await sleepUnlessAborted(RETRY_DELAY_MS, signal);
        continue;
      }
      const { value, index } = result;
      reportedDenial = undefined;
      this.denial = undefined;
      this.#position = undefined;
      this.hasStarted = true;
      if (!isPeriodic || index !== previous) yield* toListing(asList(value), index);
      if (isPeriodic) await sleepUnlessAborted(RETRY_DELAY_MS, signal);
      else if (index === previous) await sleepUnlessAborted(UNCHANGED_DELAY_MS, signal);
      previous = index;
    }
  }
}

/** Returns the error of a result that ACLs hid, and throws any other. */
function returnDenial(error: unknown): KvorumError {
  if (error instanceof KvorumError && isHiddenResult(error)) return error;
  throw error;
}

function toListing(entries: readonly JsonValue[], index: string): readonly JsonEvent[] {
  return [
    { type: "reset", reason: "no-stream" },
    { type: "list", entries },
    { type: "synced", index },
  ];
}

/** Reports whether a failure can be specific to streams, because of a proxy or a limit. */
function mayAffectOnlyStreams(error: unknown): boolean {
  if (error instanceof StatusError)
    return isRateLimited(error) || GATEWAY_STATUSES.includes(error.status);
  return error instanceof TransportError && !isAgentAbsent(error);
}

/** Returns `undefined` for an unknown event. Throws `StatusError` for the last one of a stream. */
function decodeEvent(fields: ServerEvent, data: JsonObject): JsonEvent | undefined {
  const type = fields.event;
  const [index = "", epoch] = (fields.id ?? "").split("-");
  const position = epoch === undefined ? { index } : { index, epoch };
  switch (type) {
    case "reset":
      return { type, reason: asString(data["Reason"]) };
    case "list":
      return { type, entries: asList(data["Entries"]) };
    case "change":
      return { type, ...position, changes: asList(data["Changes"]) };
    case "synced":
    case "progress":
      return { type, ...position };
    case "end":
      throw new StatusError(Number(data["Status"]), asString(data["Message"]));
    default:
      return undefined;
  }
}

function asList(value: JsonValue | undefined): readonly JsonValue[] {
  return isJsonArray(value) ? value : [];
}
