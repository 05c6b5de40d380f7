// The formats that RPC methods name in their `pages` property.

import type { AclQueryResult } from "./acl-calls.ts";
import type { CatalogNodeDetails } from "./discovery.ts";
import type { PageFormat } from "./method.ts";
import type { ApplicationDetails } from "./workload/applications.ts";
import { NAMESPACE_TABLES, type NamespaceContents } from "./workload/apply.ts";

function concatRows<Row>(lists: readonly (readonly Row[])[]): Row[] {
  return ([] as Row[]).concat(...lists);
}

/** The format of a result that is a list. */
export const LIST_PAGES = {
  countRows: (page: readonly unknown[]) => page.length,
  join: concatRows,
  slice: <Row>(rows: readonly Row[], start: number, end: number) => rows.slice(start, end),
};

/** Returns the format of a result that has its list in the member `name`. */
export function listIn<Name extends string>(name: Name) {
  type Holder = Readonly<Record<Name, readonly unknown[]>> | undefined;
  return {
    countRows: (page: Holder) => page?.[name].length ?? 0,
    join: <Page extends Holder>(pages: readonly Page[]): Page =>
      ({ ...pages[0], [name]: concatRows(pages.map((page) => page?.[name] ?? [])) }) as Page,
    slice: <Page extends Holder>(whole: Page, start: number, end: number): Page =>
      ({ ...whole, [name]: whole?.[name].slice(start, end) }) as Page,
  };
}

export const SERVICE_TAG_PAGES: PageFormat<Readonly<Record<string, readonly string[]>>> = {
  countRows: (page) => Object.keys(page).length,
  join: (pages) => Object.fromEntries(pages.flatMap((page) => Object.entries(page))),
};

export const NODE_LIST_PAGES: PageFormat<readonly CatalogNodeDetails[]> = {
  countRows: (page) => page.length,
  join: (pages) => joinNodeParts(concatRows(pages)),
};

export const NODE_PAGES: PageFormat<CatalogNodeDetails | undefined> = {
  countRows: (page) => (page === undefined ? 0 : 1),
  join: (pages) => joinNodeParts(pages.filter((page) => page !== undefined))[0],
};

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

const listAclRows = ({ rows }: AclQueryResult): readonly object[] =>
  concatRows<object>(Object.values(rows));

export const ACL_PAGES: PageFormat<AclQueryResult> = {
  countRows: (page) => listAclRows(page).length,
  join: (pages) => ({
    // A query reads one table.
    rows: { [Object.keys(pages[0]?.rows ?? {}).join()]: concatRows(pages.map(listAclRows)) },
    names: Object.fromEntries(pages.flatMap(({ names }) => Object.entries(names))),
  }),
};

/** The services precede the objects. */
export const APPLICATION_PAGES: PageFormat<ApplicationDetails> = {
  countRows: ({ Services, Objects }) => Services.length + Objects.length,
  join: (pages) => ({
    ...listIn("Services").join(pages),
    Objects: concatRows(pages.map(({ Objects }) => Objects)),
  }),
  slice(whole, start, end) {
    const toObjectIndex = (row: number): number => Math.max(0, row - whole.Services.length);
    const objects = whole.Objects.slice(toObjectIndex(start), toObjectIndex(end));
    return { ...whole, Services: whole.Services.slice(start, end), Objects: objects };
  },
};

export const NAMESPACE_PAGES: PageFormat<NamespaceContents> = {
  countRows: (page) => Object.values(page).reduce((sum, rows) => sum + rows.length, 0),
  join: (pages) => {
    const joinTable = (table: keyof NamespaceContents) =>
      [table, concatRows<object>(pages.map((page) => page[table]))] as const;
    return Object.fromEntries(NAMESPACE_TABLES.map(joinTable)) as unknown as NamespaceContents;
  },
};

/** The chunks of a list that the leader has encoded as JSON. */
export const BODY_PAGES: PageFormat<Uint8Array> = {
  field: "body",
  countRows: (chunk) => chunk.length,
  join: (chunks) => Buffer.concat(chunks),
};
