// Lists in pages. A continue token holds an index and a position, and no server keeps any state.

import { mapPages, type PageStream } from "../../../lib/util/page-stream.ts";
import { splitBySize } from "../../../lib/util/split-by-size.ts";
import { getResourceId, type ResourceChange } from "../../../model/index.ts";
import { createBadRequestError, StatusError } from "../../../model/kubernetes/schema/index.ts";
import { type ObjectList, type VersionedObject, withResourceVersion } from "./client.ts";
import { listForInformer } from "./informer-lists.ts";
import { type ApiRequest, parseUintQueryParam } from "./request.ts";
import type { ObjectSelector } from "./selection.ts";

type Pages = ObjectList["pages"];

/** The position in a list at which a response starts. */
interface Cursor {
  /** The index as of which the whole list is read. */
  readonly index: number;
  /** The row ID of the last object that the client has, or empty at the start. */
  readonly after: string;
  /** The number of objects that follow, if they were counted. */
  readonly remaining?: number | undefined;
}

export interface ListPart extends ObjectList {
  /** Returns the list's `continue` and `remainingItemCount`, once `pages` has ended. */
  getContinuation(): object;
}

export function createResourceExpiredError(version: number | undefined): StatusError {
  return new StatusError(410, "Expired", `too old resource version: ${version}`);
}

/** Reads the part of a list that `limit`, `continue` and `resourceVersion` select. */
export async function readListPart(
  request: ApiRequest,
  selection: ObjectSelector,
): Promise<ListPart> {
  const { query, client, clock } = request;
  const cursor = parseCursor(query);
  // Informers send a limit with version 0, for which Kubernetes also returns the whole list.
  const isWhole = cursor === undefined && query.get("resourceVersion") === "0";
  const list = isWhole
    ? await listForInformer(request, selection)
    : await client.list({ ...selection, after: cursor?.after }, clock);
  const index = cursor?.index ?? list.index;
  let { pages } = list;
  try {
    if (index > list.index) throw createResourceExpiredError(index);
    if (cursor !== undefined && index < list.index)
      pages = undoChanges(pages, await listUndos(request, selection, cursor));
    const limit = (!isWhole && parseUintQueryParam(query, "limit")) || Number.POSITIVE_INFINITY;
    const isFiltered = Boolean(query.get("labelSelector") || query.get("fieldSelector"));
    const counts = !isFiltered && cursor === undefined;
    return takeObjects(pages, { index, limit, counts, total: cursor?.remaining });
  } catch (error) {
    pages[Symbol.dispose]();
    throw error;
  }
}

function parseCursor(query: URLSearchParams): Cursor | undefined {
  const version = parseUintQueryParam(query, "resourceVersion") ?? 0;
  const token = query.get("continue") ?? "";
  if (token === "")
    return query.get("resourceVersionMatch") === "Exact"
      ? { index: version, after: "" }
      : undefined;
  if (version !== 0)
    throw createBadRequestError("specifying resource version is not allowed when using continue");
  const text = Buffer.from(token, "base64url").toString();
  const [, index, remaining, after] = /^(\d{1,15}) (\d{0,15}) (.+)$/s.exec(text) ?? [];
  if (after === undefined) throw createBadRequestError("invalid continue token");
  return { index: Number(index), after, remaining: remaining ? Number(remaining) : undefined };
}

function formatCursor({ index, remaining, after }: Cursor): string {
  return Buffer.from(`${index} ${remaining ?? ""} ${after}`).toString("base64url");
}

/**
 * Maps the ID of each object that has changed since the cursor's index to its earlier state, which
 * is `undefined` if it was not in the list. Throws 410 if the history does not reach that far.
 */
async function listUndos(
  { client }: ApiRequest,
  { target, matches }: ObjectSelector,
  { index, after }: Cursor,
): Promise<ReadonlyMap<string, VersionedObject | undefined>> {
  // Only the leader is sure to know all changes up to the index of the current list.
  const options = { consistency: "default", maxStaleMs: undefined, maxWaitMs: 1 } as const;
  const { signal } = new AbortController();
  const { changes } = await client.waitForChanges(target, index, signal, options);
  if (changes === undefined) throw createResourceExpiredError(index);
  const toUndo = ({ before }: ResourceChange): VersionedObject | undefined =>
    before && matches(before.object)
      ? withResourceVersion(before.object, before.modifyIndex)
      : undefined;
  // In reverse order, the oldest change of an object overwrites the newer ones.
  const entries = changes
    .map((change) => [(change.after ?? change.before)?.id ?? "", toUndo(change)] as const)
    .reverse();
  return new Map(entries.filter(([id]) => id > after));
}

/** Replaces the changed objects of a list that is ordered by ID with their earlier states. */
function undoChanges(pages: Pages, undos: ReadonlyMap<string, VersionedObject | undefined>): Pages {
  let restored = [...undos.values()].filter((object) => object !== undefined).sort(compareIds);
  let rest: Iterator<readonly VersionedObject[], undefined> | undefined;
  const merged = mapPages(pages, (page) => {
    const last = page.at(-1);
    if (last === undefined) return page;
    const due = restored.filter((object) => compareIds(object, last) <= 0);
    restored = restored.slice(due.length);
    return [...page.filter((object) => !undos.has(getResourceId(object))), ...due].sort(compareIds);
  });
  return {
    async next() {
      const page = rest === undefined ? await merged.next() : undefined;
      if (page !== undefined) return page;
      rest ??= splitBySize(restored);
      return rest.next().value;
    },
    [Symbol.dispose]: () => merged[Symbol.dispose](),
  };
}

function compareIds(a: VersionedObject, b: VersionedObject): number {
  const [first, second] = [getResourceId(a), getResourceId(b)];
  return first === second ? 0 : first < second ? -1 : 1;
}

/**
 * Passes on the first `limit` objects, and finds out whether more follow. If `counts` is set, it
 * reads them all. Later parts derive their count from that `total`, because the list is the same.
 */
function takeObjects(
  source: PageStream<readonly VersionedObject[]>,
  part: { index: number; limit: number; counts: boolean; total: number | undefined },
): ListPart {
  const { index, limit, counts, total } = part;
  let seen = 0;
  let last: VersionedObject | undefined;
  const pages: Pages = {
    async next() {
      const page = seen > limit && !counts ? undefined : await source.next();
      if (page === undefined) return undefined;
      const taken = page.slice(0, Math.max(0, limit - seen));
      seen += page.length;
      last = taken.at(-1) ?? last;
      return taken;
    },
    [Symbol.dispose]: () => source[Symbol.dispose](),
  };
  const getContinuation = (): object => {
    if (seen <= limit || last === undefined) return {};
    const size = counts ? seen : total;
    const remaining = size === undefined ? undefined : Math.max(1, size - limit);
    const token = formatCursor({ index, after: getResourceId(last), remaining });
    return { continue: token, remainingItemCount: remaining };
  };
  return { pages, index, getContinuation };
}
