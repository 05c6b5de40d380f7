import { estimateSize } from "../../lib/util/estimate-size.ts";
import { splitRows } from "../../lib/util/page-stream.ts";
import { compareStrings, sortInSteps } from "../../lib/util/sort-steps.ts";
import type {
  CatalogNodeDetails,
  KeyRange,
  KvEntry,
  MethodRequest,
  PagedMethodName,
  ReadMethodName,
  ReadMethodValue,
} from "../../model/index.ts";
import { sortByNetworkDistanceInSteps } from "../reads/near.ts";
import {
  MIN_LIGHT_ROW_BYTES,
  MIN_ROW_BYTES,
  READ_PAGE_BYTES,
  type StateStore,
} from "../state/index.ts";
import { paginateInstancesInSteps } from "./instance-page.ts";

export type PagedReadName = PagedMethodName & ReadMethodName;

interface AssemblyContext<M extends PagedReadName> {
  readonly request: MethodRequest<M>;
  readonly view: StateStore;
}

/**
 * Turns the filtered pages of a table into the pages of a result. It yields after each input page
 * and each other bounded step: a page, or `undefined` if it has none yet. Unless the result
 * is `undefined`, it yields at least one page, which may be empty.
 */
type Assembler<M extends PagedReadName> = (
  pages: Iterable<ReadMethodValue<M>>,
  context: AssemblyContext<M>,
) => Iterable<ReadMethodValue<M> | undefined>;

/** The reads whose result is not simply the table's rows in order. */
const ASSEMBLERS: { readonly [M in PagedReadName]?: Assembler<M> } = {
  "KV.List": (pages, { request }) => limitRows(pages, request.range),
  "KV.Keys": (pages, { request }) => limitRows(pages, request.range),
  *"Txn.Read"(pages) {
    for (const page of pages) {
      yield page;
      if (page.errors.length > 0) return;
    }
  },
  "Catalog.Nodes": (pages, context) => sortIfNear(pages, context, ({ node }) => node),
  "Catalog.Services": mergeServiceTags,
  "Catalog.ServiceNodes": (pages, context) => sortIfNear(pages, context, ({ node }) => node.node),
  "Health.Checks": (pages, context) => sortIfNear(pages, context, ({ node }) => node),
  "Health.State": (pages, context) => sortIfNear(pages, context, ({ node }) => node),
  "Health.ServiceNodes": (pages, context) => sortIfNear(pages, context, ({ node }) => node.node),
  *"Health.Instances"(pages, { request }) {
    const found = yield* paginateInstancesInSteps(pages, request);
    for (const instances of splitBySize(found.instances)) yield { ...found, instances };
  },
  *"Internal.Nodes"(pages) {
    for (const page of pages) {
      if (!page.some(isLargeNode)) yield page;
      else for (const row of page) for (const part of splitNode(row)) yield [part];
    }
  },
  *"Internal.Node"(pages) {
    for (const row of pages) yield* row === undefined ? [] : splitNode(row);
  },
};

/** Returns the pages of a read's result. See `Assembler`. */
export function assemblePages<T>(
  method: PagedReadName,
  pages: Iterable<T>,
  context: AssemblyContext<PagedReadName>,
): Iterable<T | undefined> {
  // The cast is safe because the pages and the request belong to `method`.
  const assemble = ASSEMBLERS[method] as
    | ((pages: Iterable<T>, context: unknown) => Iterable<T | undefined>)
    | undefined;
  return assemble?.(pages, context) ?? pages;
}

/** Splits rows into pages of the usual size. Yields one empty page if there are no rows. */
export function* splitBySize<Row>(
  rows: readonly Row[],
  minRowBytes = MIN_ROW_BYTES,
): Generator<readonly Row[]> {
  let start = 0;
  let bytes = 0;
  for (let at = 0; at < rows.length; at++) {
    if (bytes >= READ_PAGE_BYTES) {
      yield rows.slice(start, at);
      start = at;
      bytes = 0;
    }
    bytes += Math.max(minRowBytes, estimateSize(rows[at]));
  }
  yield rows.slice(start);
}

function* limitRows<Row>(
  pages: Iterable<readonly Row[]>,
  range: KeyRange | undefined,
): Generator<readonly Row[]> {
  let remaining = range?.limit || Number.POSITIVE_INFINITY;
  for (const page of pages) {
    yield page.length <= remaining ? page : page.slice(0, remaining);
    remaining -= page.length;
    if (remaining <= 0) return;
  }
}

/** Finds the value of `ReadMeta.penultimateKey`. Reads no page unless the request has a limit. */
export function* findPenultimateKey(
  request: object,
  pages: Iterable<unknown>,
): Generator<undefined, string | undefined> {
  const { range } = request as { readonly range?: KeyRange };
  if (range === undefined || range.limit === 0) return undefined;
  let count = 0;
  let lastTwo: readonly (KvEntry | string)[] = [];
  // Only key listings have a range.
  for (const page of limitRows(pages as Iterable<typeof lastTwo>, range)) {
    count += page.length;
    lastTwo = [...lastTwo, ...page.slice(-2)].slice(-2);
    yield;
  }
  const row = count === range.limit ? lastTwo.at(-2) : undefined;
  return typeof row === "object" ? row.key : row;
}

function* sortIfNear<Row>(
  pages: Iterable<readonly Row[]>,
  { request, view }: { readonly request: { readonly near: string }; readonly view: StateStore },
  getNodeName: (row: Row) => string,
): Generator<readonly Row[] | undefined> {
  if (request.near === "") return yield* pages;
  const rows: Row[] = [];
  for (const page of pages) {
    rows.push(...page);
    yield;
  }
  yield* splitBySize(yield* sortByNetworkDistanceInSteps(view, request.near, rows, getNodeName));
}

const ROWS_PER_NODE_PART = READ_PAGE_BYTES / MIN_ROW_BYTES;

function isLargeNode({ services, checks }: CatalogNodeDetails): boolean {
  return Math.max(services.length, checks.length) > ROWS_PER_NODE_PART;
}

/** Splits a large node into parts. See `CatalogNodeDetails.part`. */
function splitNode(row: CatalogNodeDetails): readonly CatalogNodeDetails[] {
  if (!isLargeNode(row)) return [row];
  const services = [...splitRows(row.services, ROWS_PER_NODE_PART)];
  const checks = [...splitRows(row.checks, ROWS_PER_NODE_PART)];
  const middle = Math.max(0, services.length - 1);
  const last = middle + Math.max(0, checks.length - 1);
  return Array.from({ length: last + 1 }, (_, at) => ({
    node: row.node,
    services: services[at] ?? [],
    checks: checks[at - middle] ?? [],
    part: { isFirst: at === 0, isMiddle: at === middle, isLast: at === last },
  }));
}

type ServiceTags = ReadMethodValue<"Catalog.Services">;

/** Merges the tags of each service, and yields each service once, in order of name. */
function* mergeServiceTags(pages: Iterable<ServiceTags>): Generator<ServiceTags | undefined> {
  const merged = new Map<string, Set<string>>();
  for (const page of pages) {
    for (const [name, tags] of Object.entries(page)) {
      const known = merged.get(name) ?? new Set();
      for (const tag of tags) known.add(tag);
      merged.set(name, known);
    }
    yield;
  }
  const sorted = yield* sortInSteps([...merged], ([a], [b]) => compareStrings(a, b));
  for (const page of splitBySize(sorted, 2 * MIN_LIGHT_ROW_BYTES))
    yield Object.fromEntries(page.map(([name, tags]) => [name, [...tags]]));
}
