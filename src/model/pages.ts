import { collectPages, mapPages, type PageStream, prependPages } from "../lib/util/page-stream.ts";
import type { AclQueryResult } from "./acl-calls.ts";
import type { CatalogNodeDetails } from "./discovery.ts";
import type { MethodName, MethodResponse } from "./methods.ts";
import type { ApplicationDetails } from "./workload/applications.ts";
import { NAMESPACE_TABLES, type NamespaceContents } from "./workload/apply.ts";
import type { EngineResponse } from "./workload/calls.ts";
import type { WorkloadQueryValue } from "./workload/queries.ts";

/** The type of one page of a method's result, which is also the type of the whole result. */
export type MethodPage<M extends MethodName> =
  MethodResponse<M> extends { readonly value: infer Page }
    ? Page
    : MethodResponse<M> extends { readonly found: infer Page }
      ? Page
      : MethodResponse<M> extends { readonly results: infer Page }
        ? Page
        : M extends "Swarm.Request"
          ? Uint8Array
          : M extends
                | "Volume.List"
                | "Backup.Status"
                | "Workload.Summarize"
                | `Application.${"List" | "Describe"}`
            ? WorkloadQueryValue<M>
            : never;

interface PageFormat<Page> {
  /** The member of the response that holds the first page. The default is `value`. */
  readonly field?: "found" | "results" | "body";
  countRows(page: Page): number;
  /** Combines one or more pages into the whole result. */
  join(pages: readonly Page[]): Page;
}

function concatRows<Row>(lists: readonly (readonly Row[])[]): Row[] {
  return ([] as Row[]).concat(...lists);
}

/** The format of a result that is a list. */
const LIST = { countRows: (page: readonly unknown[]) => page.length, join: concatRows };

/** Returns the format of a result that has its list in the member `name`. */
function listIn<Name extends string>(name: Name) {
  type Holder = Readonly<Record<Name, readonly unknown[]>> | undefined;
  return {
    countRows: (page: Holder) => page?.[name].length ?? 0,
    join: <Page extends Holder>(pages: readonly Page[]): Page =>
      ({ ...pages[0], [name]: concatRows(pages.map((page) => page?.[name] ?? [])) }) as Page,
  };
}

const listAclRows = ({ rows }: AclQueryResult): readonly object[] =>
  concatRows<object>(Object.values(rows));

function joinNodeParts(rows: readonly CatalogNodeDetails[]): CatalogNodeDetails[] {
  let parts: CatalogNodeDetails[] = [];
  return rows.flatMap((row) => {
    if (row.part === undefined) return row;
    if (row.part.isFirst) parts = [];
    parts.push(row);
    if (!row.part.isLast) return [];
    const services = concatRows(parts.map((part) => part.services));
    return { node: row.node, services, checks: concatRows(parts.map((part) => part.checks)) };
  });
}

const FORMATS = {
  "KV.List": LIST,
  "KV.Keys": LIST,
  "Txn.Read": listIn("results"),
  "Txn.Apply": { ...LIST, field: "results" },
  "Session.List": LIST,
  "Session.Node": LIST,
  "Catalog.Nodes": LIST,
  "Catalog.Services": {
    countRows: (page) => Object.keys(page).length,
    join: (pages) => Object.fromEntries(pages.flatMap((page) => Object.entries(page))),
  },
  "Catalog.ServiceNodes": LIST,
  "Catalog.NodeServices": listIn("services"),
  "Health.Node": LIST,
  "Health.Checks": LIST,
  "Health.State": LIST,
  "Health.ServiceNodes": LIST,
  "Health.Instances": listIn("instances"),
  "Internal.Nodes": { ...LIST, join: (pages) => joinNodeParts(concatRows(pages)) },
  "Internal.Node": {
    countRows: (page) => (page === undefined ? 0 : 1),
    join: (pages) => joinNodeParts(pages.filter((page) => page !== undefined))[0],
  },
  "Internal.Services": LIST,
  "Coordinate.ListNodes": LIST,
  "ConfigEntry.Read": LIST,
  "Query.List": LIST,
  "Query.Resolve": listIn("instances"),
  "Query.Instances": listIn("instances"),
  "Query.Execute": { ...listIn("instances"), field: "found" },
  "Acl.Read": {
    countRows: (page) => listAclRows(page).length,
    join: (pages) => ({
      // A query reads one table.
      rows: { [Object.keys(pages[0]?.rows ?? {}).join()]: concatRows(pages.map(listAclRows)) },
      names: Object.fromEntries(pages.flatMap(({ names }) => Object.entries(names))),
    }),
  },
  "Kubernetes.List": listIn("rows"),
  "Swarm.Services": LIST,
  "Swarm.Tasks": LIST,
  "Swarm.Nodes": LIST,
  "Network.List": LIST,
  "Volume.List": listIn("volumes"),
  "Backup.Status": LIST,
  "Workload.Summarize": LIST,
  "Application.List": LIST,
  "Application.Describe": {
    countRows: ({ Services, Objects }) => Services.length + Objects.length,
    join: (pages): ApplicationDetails => ({
      ...listIn("Services").join(pages),
      Objects: concatRows(pages.map(({ Objects }) => Objects)),
    }),
  },
  "Workload.List": {
    countRows: (page) => Object.values(page).reduce((sum, rows) => sum + rows.length, 0),
    join: (pages) => {
      const joinTable = (table: keyof NamespaceContents) =>
        [table, concatRows<object>(pages.map((page) => page[table]))] as const;
      return Object.fromEntries(NAMESPACE_TABLES.map(joinTable)) as unknown as NamespaceContents;
    },
  },
  // The pages are the chunks of a list that the leader has encoded as JSON.
  "Swarm.Request": {
    field: "body",
    countRows: (chunk) => chunk.length,
    join: (chunks) => Buffer.concat(chunks),
  },
} satisfies { readonly [M in MethodName]?: PageFormat<MethodPage<M>> };

/** The methods whose result grows with the store, and is therefore sent in pages when large. */
export type PagedMethodName = keyof typeof FORMATS;

export const PAGED_METHODS: { readonly [M in PagedMethodName]: PageFormat<MethodPage<M>> } =
  FORMATS;

export function isPagedMethod(method: string): method is PagedMethodName {
  return Object.hasOwn(FORMATS, method);
}

/** Returns true if the method's result is the plain concatenation of its pages. */
export function isPlainList(method: PagedMethodName): boolean {
  return FORMATS[method] === LIST;
}

/** Returns the pages that follow a response, or `undefined` if the response is complete. */
export function getMorePages(response: unknown): PageStream<unknown> | undefined {
  return (response as { readonly more?: PageStream<unknown> } | null | undefined)?.more;
}

/** Returns true if the caller of this request reads `more` from the response. */
export function acceptsPages(request: object): boolean {
  const { options } = request as { readonly options?: { readonly acceptsPages?: boolean } };
  return options?.acceptsPages === true;
}

/** Returns a copy of a response without `more`, in which `pages` are joined into one result. */
export function joinPages<Response extends object>(
  method: PagedMethodName,
  response: Response,
  pages: readonly unknown[],
): Response {
  const format = PAGED_METHODS[method] as PageFormat<unknown>;
  const { more: _, ...rest } = response as Readonly<Record<string, unknown>>;
  return { ...rest, [format.field ?? "value"]: format.join(pages) } as Response;
}

/** Returns all pages of a response, including the first. */
export function streamResponsePages(
  method: PagedMethodName,
  response: object,
): PageStream<unknown> {
  const first: unknown = Reflect.get(response, PAGED_METHODS[method].field ?? "value");
  return prependPages([first], getMorePages(response));
}

/** Reads the remaining pages of a response, for a caller that needs the whole result. */
export async function gatherPages<Response extends object>(
  method: PagedMethodName,
  response: Response,
): Promise<Response> {
  if (getMorePages(response) === undefined) return response;
  return joinPages(method, response, await collectPages(streamResponsePages(method, response)));
}

/** Returns all chunks of an Engine API response that has several, and otherwise `undefined`. */
export function streamResponseBody({ body, more }: EngineResponse): PageStream<Buffer> | undefined {
  if (more === undefined || !(body instanceof Uint8Array)) return undefined;
  return mapPages(prependPages([body], more), (chunk) =>
    Buffer.from(chunk.buffer, chunk.byteOffset, chunk.byteLength),
  );
}
