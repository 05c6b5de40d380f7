import { memoizeByObject } from "../../../lib/util/memoize.ts";
import {
  type ChangePage,
  type ChangeSubject,
  type ReadOptions,
  type RpcBackend,
  writeInstanceWithChecks,
  writeKvEntry,
} from "../../../model/index.ts";
import {
  bytesResponse,
  type EventStreamBody,
  type RouteResponse,
  textResponse,
} from "../responses/route-response.ts";
import type { RouteContext } from "../route.ts";
import { needsWanTranslation, translateInstanceAddresses } from "../translate-addresses.ts";
import {
  isFromOldServer,
  OLD_SERVERS_MESSAGE,
  OLD_SERVERS_STATUS,
  type RowWriter,
} from "./events.ts";
import type { ChangeFeed } from "./feed.ts";
import { ChangeSource } from "./source.ts";
import { ChangeWatcher } from "./watcher.ts";

const HEADERS = ["Cache-Control", "no-store", "X-Accel-Buffering", "no"];

const getFeeds = memoizeByObject((_backend: RpcBackend) => new Map<string, ChangeFeed>());

/** Responds with a stream that starts after `options.minIndex`, once a server has authorized it. */
export async function openChangeStream(
  context: RouteContext,
  subject: ChangeSubject,
  options: ReadOptions,
): Promise<RouteResponse> {
  const { backend, platform } = context;
  const source = new ChangeSource(backend, subject, options);
  let head: ChangePage;
  try {
    head = await source.read(0);
  } catch (error) {
    if (!isFromOldServer(error)) throw error;
    return textResponse(OLD_SERVERS_STATUS, OLD_SERVERS_MESSAGE);
  }
  const isRemote = needsWanTranslation(context, options.datacenter);
  const writeRow: RowWriter = (row) =>
    "key" in row
      ? writeKvEntry(row)
      : writeInstanceWithChecks(isRemote ? translateInstanceAddresses(row) : row);
  const feed = { clock: platform.clock, source, writeRow, feeds: getFeeds(backend), head };
  const body: EventStreamBody = {
    sharesChunks: true,
    listen: (sink) => new ChangeWatcher(feed, sink, options.minIndex),
  };
  return bytesResponse("text/event-stream; charset=utf-8", body, HEADERS);
}
