import { KvorumError } from "../../../lib/util/errors.ts";
import { memoizeByObject } from "../../../lib/util/memoize.ts";
import type {
  ChangePage,
  ChangeSubject,
  ReadOptions,
  RpcBackend,
  StreamPosition,
} from "../../../model/index.ts";
import { HTTP_STATUS_BY_ERROR_CODE } from "../errors.ts";
import type { HttpApiRequest } from "../request.ts";
import {
  bytesResponse,
  type EventStreamBody,
  type RouteResponse,
} from "../responses/route-response.ts";
import type { RouteContext } from "../route.ts";
import { type EventFormat, formatEndEvent } from "./events.ts";
import type { ChangeFeed } from "./feed.ts";
import { getStreamRegistry } from "./registry.ts";
import { ChangeSource } from "./source.ts";
import { ChangeWatcher } from "./watcher.ts";

const CONTENT_TYPE = "text/event-stream; charset=utf-8";
const HEADERS = ["Cache-Control", "no-store", "X-Accel-Buffering", "no"];

const getFeeds = memoizeByObject((_backend: RpcBackend) => new Map<string, ChangeFeed>());

interface StreamRequest {
  readonly subject: ChangeSubject;
  readonly options: ReadOptions;
  readonly after: StreamPosition;
  readonly format: EventFormat;
}

/** Responds with a stream, once a server has authorized it. */
export async function openChangeStream(
  call: HttpApiRequest,
  { backend, platform, clientLimits }: RouteContext,
  { subject, options, after, format: requested }: StreamRequest,
): Promise<RouteResponse> {
  const source = new ChangeSource(backend, subject, options);
  let head: ChangePage;
  try {
    if (call.source.response) clientLimits.admitStream(call.source.response);
    head = await source.read({ index: 0 });
  } catch (error) {
    // An `EventSource` reconnects after a stream has ended, but never after an error status.
    const isEventSource = call.header("accept") === "text/event-stream";
    if (!isEventSource || !isTransient(error)) throw error;
    return bytesResponse(CONTENT_TYPE, Buffer.from(formatEndEvent(error)), HEADERS);
  }
  const hasToken = options.token !== "";
  const reportsToken = call.query.has("check-auth") && (hasToken || head.isPartlyDenied);
  const format = reportsToken ? { ...requested, hasToken } : requested;
  const feed = {
    id: source.id + JSON.stringify(format),
    clock: platform.clock,
    source,
    format,
    registry: getStreamRegistry(platform.metrics),
    feeds: getFeeds(backend),
    head,
  };
  const body: EventStreamBody = {
    sharesChunks: true,
    listen: (sink) => new ChangeWatcher(feed, sink, after),
  };
  return bytesResponse(CONTENT_TYPE, body, HEADERS);
}

function isTransient(error: unknown): boolean {
  if (!(error instanceof KvorumError)) return false;
  const status = HTTP_STATUS_BY_ERROR_CODE[error.code];
  return status === 429 || status >= 500;
}
