import type { PageInterner } from "../../lib/util/page-pool.ts";
import { prependPages } from "../../lib/util/page-stream.ts";
import {
  acceptsPages,
  gatherPages,
  getCaller,
  getPageFormat,
  type MethodRequest,
  type ReadResponse,
} from "../../model/index.ts";
import type { CancelCallbackRegistrar } from "../cancel.ts";
import { assemblePages, findPenultimateKey, type PagedReadName } from "../endpoints/assemble.ts";
import { MIN_READ_STREAM_RETAINED_BYTES } from "../limits.ts";
import type { IndexedResult, StateRead, StateStore } from "../state/index.ts";
import type { ReadStreamLimiter } from "./read-streams.ts";

export interface LargeRead<T> {
  readonly method: PagedReadName;
  readonly request: MethodRequest<PagedReadName>;
  readonly read: StateRead<T>;
  readonly intern: PageInterner<object>;
  readonly onCancel: CancelCallbackRegistrar;
  readonly toResponse: (result: IndexedResult<T>) => ReadResponse<T>;
}

/** The results of a large read that are known before its first page is sent. */
interface Head<T> {
  /** The first page as it was read, with the list's index. */
  first?: IndexedResult<T>;
  filteredByAcls: boolean;
  penultimateKey?: string | undefined;
  /** The value to return if no page has any rows. */
  empty?: T;
  retainsTooMuch?: () => boolean;
}

/**
 * Reads a large list from a frozen view of the state, one page per step. Resolves with the first
 * page and a stream of the others, or with the joined pages if the caller does not accept pages.
 * The view is at least as recent as the state at the time of the call.
 */
export async function readLargeList<T>(
  call: LargeRead<T>,
  state: StateStore,
  limiter: ReadStreamLimiter,
): Promise<ReadResponse<T>> {
  const head: Head<T> = { filteredByAcls: false };
  const pages = limiter.open(
    { caller: getCaller(call.request), kind: call.method },
    () => producePages(call, state, head),
    () => head.retainsTooMuch?.() === true,
  );
  call.onCancel?.(() => pages[Symbol.dispose]());
  const first = await pages.next();
  const second = first === undefined ? undefined : await pages.next();
  const { filteredByAcls, penultimateKey } = head;
  const result = { ...(head.first as IndexedResult<T>), filteredByAcls };
  const { value, meta } = call.toResponse({ ...result, value: (first ?? head.empty) as T });
  if (second === undefined) return { value, meta };
  const more = prependPages([second], pages);
  if (!acceptsPages(call.request)) return gatherPages(call.method, { value, meta, more });
  return { value, meta: penultimateKey === undefined ? meta : { ...meta, penultimateKey }, more };
}

/** Returns a function that tells whether a view of the current state has become too costly. */
export function watchRetainedMemory(state: StateStore): () => boolean {
  const { generation, supersededBytes, sizeBytes } = state;
  const maxBytes = Math.max(MIN_READ_STREAM_RETAINED_BYTES, sizeBytes / 2);
  return () =>
    sizeBytes > maxBytes &&
    (state.generation !== generation || state.supersededBytes - supersededBytes > maxBytes);
}

/** Fills in `head`, and then yields the pages that have rows. */
function* producePages<T>(
  { method, request, read, intern }: LargeRead<T>,
  state: StateStore,
  head: Head<T>,
): Generator<T | undefined> {
  const view = state.freeze();
  head.retainsTooMuch = watchRetainedMemory(state);
  const first = read(undefined, { view, from: "" });
  head.first = first;
  function* readResults(): Generator<IndexedResult<T>> {
    let page = first;
    for (; page.next !== undefined; page = read(undefined, { view, from: page.next })) yield page;
    yield page;
  }
  function* readValues(): Generator<T> {
    for (const { value } of readResults()) yield value;
  }
  // Headers precede the body, so a header that depends on all rows needs a pass of its own.
  if (first.filteredByAcls !== undefined && first.isFullyVisible !== true)
    for (const { filteredByAcls } of readResults()) {
      head.filteredByAcls = filteredByAcls === true;
      if (head.filteredByAcls) break;
      yield undefined;
    }
  if (acceptsPages(request)) head.penultimateKey = yield* findPenultimateKey(request, readValues());
  const { countRows } = getPageFormat(method);
  for (const page of assemblePages(method, readValues(), { request, view })) {
    const rows = page === undefined ? 0 : countRows(page);
    if (rows === 0 && page !== undefined) head.empty ??= page;
    // The caller's ACLs have already filtered the page.
    yield rows > 0 ? (intern(page as object, rows) as T) : undefined;
  }
}
