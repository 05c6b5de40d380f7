import { once } from "node:events";
import { type Logger, sleepUnlessAborted } from "../../lib/platform/index.ts";
import type { ResourceChange } from "../../model/index.ts";
import { StatusError } from "../../model/kubernetes/schema/index.ts";
import { type VersionedObject, withResourceVersion } from "./client.ts";
import { MAX_WATCH_DURATION_MS, MAX_WATCHES, WATCH_RETRY_MS } from "./limits.ts";
import { createResourceExpiredError, formatObjectResponse } from "./read.ts";
import { type ApiRequest, parseBoolQueryParam, parseUintQueryParam } from "./request.ts";
import { type ObjectSelector, parseObjectSelector } from "./selection.ts";
import { isTransient, toFailureStatus } from "./status.ts";

interface WatchEvent {
  readonly type: "ADDED" | "MODIFIED" | "DELETED" | "BOOKMARK" | "ERROR";
  readonly object: object;
}

interface ObjectEvent extends WatchEvent {
  readonly object: VersionedObject;
}

/**
 * The starting point of a watch: the existing objects to send first, and the index after which
 * changes are sent.
 */
interface WatchStart {
  readonly objects: readonly VersionedObject[];
  readonly index: number;
}

/** Serves watches as streams of JSON lines. A slow client delays only its own watch. */
export class WatchServer {
  readonly #logger: Logger;
  #active = 0;

  constructor(logger: Logger) {
    this.#logger = logger;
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
    const { res } = http;
    const end = new AbortController();
    const { signal } = end;
    res.once("close", () => end.abort());
    const timeoutMs =
      (parseUintQueryParam(query, "timeoutSeconds") ?? 0) * 1000 || MAX_WATCH_DURATION_MS;
    using _timer = clock.after(Math.min(timeoutMs, MAX_WATCH_DURATION_MS), () => end.abort());
    const selection = parseObjectSelector(request.target, query);
    const start = await findStart(request, selection);
    http.respond = false;
    res.writeHead(200, { "Content-Type": "application/json" }).flushHeaders();
    try {
      for await (const events of generateEvents(request, selection, start, signal)) {
        // All changes in one commit share a resource version, so the watch must not end in the
        // middle of a commit.
        for (const event of events) res.write(`${JSON.stringify(event)}\n`);
        if (res.writableNeedDrain) await once(res, "drain", { signal });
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

async function findStart(
  { client, query }: ApiRequest,
  selection: ObjectSelector,
): Promise<WatchStart> {
  const version = parseUintQueryParam(query, "resourceVersion") ?? 0;
  const wantsObjects = query.has("sendInitialEvents")
    ? parseBoolQueryParam(query, "sendInitialEvents")
    : version === 0;
  // Always list first. This rejects an unauthorized watch before the response status has been sent.
  const { objects, index } = await client.list(selection.target);
  if (wantsObjects) return { objects: objects.filter(selection.matches), index };
  // A resource version above the current index was issued by a previous cluster at this address, so
  // report it as expired.
  if (version > index) throw createResourceExpiredError(version);
  return { objects: [], index: version || index };
}

async function* generateEvents(
  request: ApiRequest,
  selection: ObjectSelector,
  start: WatchStart,
  signal: AbortSignal,
): AsyncGenerator<readonly WatchEvent[]> {
  const { client, query, clock } = request;
  let { index } = start;
  for (const object of start.objects)
    yield [{ type: "ADDED", object: formatObjectResponse(request, object) }];
  if (parseBoolQueryParam(query, "sendInitialEvents"))
    yield [buildBookmark(request, index, { "k8s.io/initial-events-end": "true" })];
  while (!signal.aborted) {
    try {
      const { changes, index: next } = await client.waitForChanges(selection.target, index, signal);
      if (changes === undefined) throw createResourceExpiredError(index);
      if (changes.length === 0 && next > index && parseBoolQueryParam(query, "allowWatchBookmarks"))
        yield [buildBookmark(request, next)];
      index = next;
      yield changes
        .flatMap((change) => toWatchEvents(change, selection))
        .map(({ type, object }) => ({ type, object: formatObjectResponse(request, object) }));
    } catch (error) {
      if (!isTransient(error)) throw error;
      await sleepUnlessAborted(clock, WATCH_RETRY_MS, signal);
    }
  }
}

/**
 * An object that starts or stops matching the selectors appears as added or deleted. An object that
 * replaces another of the same name, such as a StatefulSet's pod, produces DELETED and then ADDED.
 */
export function toWatchEvents(
  { before, after, index }: ResourceChange,
  { matches }: Pick<ObjectSelector, "matches">,
): readonly ObjectEvent[] {
  const [previous, current] = [before, after].map((row) =>
    row !== undefined && matches(row.object) ? row.object : undefined,
  );
  const toEvent = (type: WatchEvent["type"], object: typeof current): ObjectEvent[] =>
    object === undefined ? [] : [{ type, object: withResourceVersion(object, index) }];
  return previous?.metadata.uid === current?.metadata.uid
    ? toEvent("MODIFIED", current)
    : [...toEvent("DELETED", previous), ...toEvent("ADDED", current)];
}

function buildBookmark({ view }: ApiRequest, index: number, annotations?: object): WatchEvent {
  const metadata = { resourceVersion: String(index), annotations };
  return { type: "BOOKMARK", object: { kind: view.kind, apiVersion: view.apiVersion, metadata } };
}
