import type { Writable } from "node:stream";
import { type Logger, sleepUnlessAborted } from "../../../lib/platform/index.ts";
import { estimateSize } from "../../../lib/util/estimate-size.ts";
import { splitBySize } from "../../../lib/util/split-by-size.ts";
import type { ResourceChange } from "../../../model/index.ts";
import { StatusError } from "../../../model/kubernetes/schema/index.ts";
import { BEARER_PROTOCOL } from "./authenticate.ts";
import { type ObjectList, type VersionedObject, withResourceVersion } from "./client.ts";
import { listForInformer } from "./informer-lists.ts";
import {
  MAX_WATCH_DURATION_MS,
  MAX_WATCHES,
  MIN_BOOKMARK_INTERVAL_MS,
  WATCH_RETRY_MS,
} from "./limits.ts";
import { createResourceExpiredError } from "./list-pages.ts";
import { formatBookmark, formatObjectResponse } from "./read.ts";
import { type ApiRequest, parseBoolQueryParam, parseUintQueryParam } from "./request.ts";
import { type ObjectSelector, parseObjectSelector } from "./selection.ts";
import { isTransient, toFailureStatus } from "./status.ts";
import {
  acceptWebSocket,
  createMessageWriter,
  listOfferedProtocols,
  upgradeRequests,
} from "./streams/websocket.ts";
import { WatchWriter } from "./watch-writer.ts";

interface ObjectEvent {
  readonly type: "ADDED" | "MODIFIED" | "DELETED";
  readonly object: VersionedObject;
}

type WatchEvent = ObjectEvent | { readonly type: "BOOKMARK"; readonly object: object };

/** Sorts after every row ID, so that a list has no rows. */
const AFTER_ALL_ROWS = "~";

/** The starting point of a watch. */
interface WatchStart {
  /** The existing objects, if the client wants them first. */
  readonly objects: ObjectList["pages"] | undefined;
  /** The index after which changes are sent. */
  readonly index: number;
  /** The changes at `index`, if the client may have received only some of them. */
  readonly repeated: readonly ResourceChange[];
}

/** Serves watches as streams of JSON lines, or with one WebSocket message per event. */
export class WatchServer {
  readonly #logger: Logger;
  readonly #writer = new WatchWriter();
  #active = 0;

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  get openWatches(): number {
    return this.#active;
  }

  async serve(request: ApiRequest): Promise<void> {
    if (this.#active >= MAX_WATCHES)
      throw new StatusError(
        429,
        "TooManyRequests",
        `the limit of ${MAX_WATCHES} watches is reached`,
      );
    this.#active += 1;
    try {
      await this.#stream(request);
    } finally {
      this.#active -= 1;
    }
  }

  async #stream(request: ApiRequest): Promise<void> {
    const { http, query, clock } = request;
    const end = new AbortController();
    const { signal } = end;
    http.res.once("close", () => end.abort());
    const timeoutMs =
      (parseUintQueryParam(query, "timeoutSeconds") ?? 0) * 1000 || MAX_WATCH_DURATION_MS;
    using _timer = clock.after(Math.min(timeoutMs, MAX_WATCH_DURATION_MS), () => end.abort());
    const selection = parseObjectSelector(request, query);
    const start = await findStart(request, selection, signal);
    using _objects = start.objects;
    const res = startResponse(request);
    http.respond = false;
    try {
      for await (const events of generateEvents(request, selection, start, signal)) {
        // Writes to a closed response never block, so the remaining pages would all be encoded.
        if (res.destroyed) break;
        const encode = (): string => encodeEvents(request, events);
        const page = { bytes: estimateSize(events), encode };
        await this.#writer.write({ res, clock, signal, token: request.client.token }, page);
      }
    } catch (error) {
      if (!signal.aborted)
        res.write(
          `${JSON.stringify({ type: "ERROR", object: toFailureStatus(error, this.#logger) })}\n`,
        );
    }
    if (res.writableNeedDrain) res.destroy();
    else res.end();
  }
}

function startResponse({ http, clock }: ApiRequest): Writable {
  http.status = 200;
  if (upgradeRequests.has(http.req)) {
    const protocol = listOfferedProtocols(http.req).find((name) => !BEARER_PROTOCOL.test(name));
    const webSocket = acceptWebSocket(http.req, protocol ?? "", clock);
    return createMessageWriter(webSocket, (lines) => lines.toString().match(/[^\n]*\n/g) ?? []);
  }
  http.res.setHeader("Content-Type", "application/json").flushHeaders();
  return http.res;
}

async function findStart(
  request: ApiRequest,
  selection: ObjectSelector,
  signal: AbortSignal,
): Promise<WatchStart> {
  const { client, query, clock } = request;
  const version = parseUintQueryParam(query, "resourceVersion") ?? 0;
  const wantsObjects = query.has("sendInitialEvents")
    ? parseBoolQueryParam(query, "sendInitialEvents")
    : version === 0;
  // Always list first. This rejects an unauthorized watch before the response status has been sent.
  const { pages, index } = wantsObjects
    ? await listForInformer(request, selection)
    : await client.list({ ...selection, after: AFTER_ALL_ROWS }, clock);
  if (wantsObjects) return { objects: pages, index, repeated: [] };
  pages[Symbol.dispose]();
  // A resource version above the current index was issued by a previous cluster at this address, so
  // report it as expired.
  if (version > index) throw createResourceExpiredError(version);
  if (version <= 1) return { objects: undefined, index: version || index, repeated: [] };
  // A replayed log entry of an earlier release can hold several objects of a kind. Their events
  // share a version, so send them all again.
  const { changes = [] } = await client.waitForChanges(selection.target, version - 1, signal, {
    maxWaitMs: 1,
  });
  const shared = changes.filter((change) => change.index === version);
  return { objects: undefined, index: version, repeated: shared.length > 1 ? shared : [] };
}

/** Yields the events of a watch, in pages that are cheap to encode. */
async function* generateEvents(
  request: ApiRequest,
  selection: ObjectSelector,
  start: WatchStart,
  signal: AbortSignal,
): AsyncGenerator<readonly WatchEvent[]> {
  const { client, query, clock } = request;
  let { index } = start;
  const sendsBookmarks = parseBoolQueryParam(query, "allowWatchBookmarks");
  let bookmark = { index, at: clock.now() };
  for (let page = await start.objects?.next(); page; page = await start.objects?.next())
    yield page.map((object) => ({ type: "ADDED", object }));
  if (parseBoolQueryParam(query, "sendInitialEvents"))
    yield [buildBookmark(request, index, { "k8s.io/initial-events-end": "true" })];
  yield* splitBySize(selectEvents(start.repeated, selection));
  while (!signal.aborted) {
    try {
      const { changes, index: next } = await client.waitForChanges(selection.target, index, signal);
      if (changes === undefined) throw createResourceExpiredError(index);
      index = next;
      yield* splitBySize(selectEvents(changes, selection));
      // Without bookmarks, a client whose selectors match nothing would fall behind the history.
      const isDue = clock.now() - bookmark.at >= MIN_BOOKMARK_INTERVAL_MS;
      if (sendsBookmarks && isDue && index > bookmark.index) {
        bookmark = { index, at: clock.now() };
        yield [buildBookmark(request, index)];
      }
    } catch (error) {
      if (!signal.aborted && !isTransient(error)) throw error;
      await sleepUnlessAborted(clock, WATCH_RETRY_MS, signal);
    }
  }
  if (sendsBookmarks && index > bookmark.index) yield [buildBookmark(request, index)];
}

function* selectEvents(
  changes: readonly ResourceChange[],
  selection: ObjectSelector,
): Generator<ObjectEvent> {
  for (const change of changes) yield* toWatchEvents(change, selection);
}

function encodeEvents(request: ApiRequest, events: readonly WatchEvent[]): string {
  const lines = events.map((event) => {
    const object =
      event.type === "BOOKMARK" ? event.object : formatObjectResponse(request, event.object);
    return `${JSON.stringify({ type: event.type, object })}\n`;
  });
  return lines.join("");
}

/**
 * An object that starts or stops matching the selectors appears as added or deleted. An object that
 * replaces another of the same name, such as a StatefulSet's pod, produces DELETED and then ADDED.
 * That deletion has the preceding version, so that a watch that resumes from it gets the addition.
 */
export function toWatchEvents(
  { before, after, index }: ResourceChange,
  { matches }: Pick<ObjectSelector, "matches">,
): readonly ObjectEvent[] {
  const [previous, current] = [before, after].map((row) =>
    row !== undefined && matches(row.object) ? row.object : undefined,
  );
  const toEvent = (type: ObjectEvent["type"], object: typeof current, version = index) =>
    object === undefined ? [] : [{ type, object: withResourceVersion(object, version) }];
  return previous?.metadata.uid === current?.metadata.uid
    ? toEvent("MODIFIED", current)
    : [...toEvent("DELETED", previous, current ? index - 1 : index), ...toEvent("ADDED", current)];
}

function buildBookmark(request: ApiRequest, index: number, annotations?: object): WatchEvent {
  const metadata = { resourceVersion: String(index), annotations };
  return { type: "BOOKMARK", object: formatBookmark(request, metadata) };
}
