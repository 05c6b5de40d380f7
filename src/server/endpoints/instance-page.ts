import { BadRequestError } from "../../lib/util/errors.ts";
import { compareStrings, sortInSteps } from "../../lib/util/sort-steps.ts";
import type {
  InstancePage,
  InstanceQuery,
  InstanceWithChecks,
  MethodRequest,
} from "../../model/index.ts";

/** Separates the parts of a sort key. Sorts before any character in a name. */
const SEPARATOR = "\0";
/** Sort rank of each check status, worst first. */
const SEVERITY: ReadonlyMap<string, string> = new Map([
  ["critical", "0"],
  ["warning", "1"],
  ["passing", "2"],
]);

type InstanceFilter = (rows: readonly InstanceWithChecks[]) => readonly InstanceWithChecks[];
type PageRequest = MethodRequest<"Health.Instances">;

interface Row {
  readonly instance: InstanceWithChecks;
  readonly sortKey: string;
}

/**
 * Returns a function that filters, sorts and paginates instances. The cursor holds the previous
 * page's last sort key, so concurrent changes do not shift rows between pages. Throws an error with
 * code `bad-request` if `after` is not a valid cursor.
 */
export function createInstancePaginator(
  request: PageRequest,
  filter: InstanceFilter | undefined,
): (all: InstancePage) => InstancePage {
  const after = request.after === "" ? undefined : decodeCursor(request.after);
  return ({ instances }) => {
    const rows = selectRows(filter?.(instances) ?? instances, request);
    return cutPage(rows.sort(createComparator(request)), request, after);
  };
}

/** Paginates a large list that arrives in filtered parts, and yields after each bounded step. */
export function* paginateInstancesInSteps(
  parts: Iterable<InstancePage>,
  request: PageRequest,
): Generator<undefined, InstancePage> {
  const after = request.after === "" ? undefined : decodeCursor(request.after);
  const rows: Row[] = [];
  for (const { instances } of parts) {
    rows.push(...selectRows(instances, request));
    yield;
  }
  return cutPage(yield* sortInSteps(rows, createComparator(request)), request, after);
}

function selectRows(instances: readonly InstanceWithChecks[], request: PageRequest): Row[] {
  const tags = request.tags.map(fold);
  return instances
    .filter(
      (one) => (!request.onlyPassing || getWorstStatus(one) === "passing") && hasTags(one, tags),
    )
    .map((instance) => ({ instance, sortKey: buildSortKey(instance, request) }));
}

function createComparator({
  descending,
}: PageRequest): (a: Pick<Row, "sortKey">, b: Pick<Row, "sortKey">) => number {
  return (a, b) => (descending ? -1 : 1) * compareStrings(a.sortKey, b.sortKey);
}

function cutPage(
  rows: readonly Row[],
  request: PageRequest,
  after: string | undefined,
): InstancePage {
  const compare = createComparator(request);
  const found =
    after === undefined ? 0 : rows.findIndex((row) => compare(row, { sortKey: after }) > 0);
  const from = found === -1 ? rows.length : found;
  const page = rows.slice(from, request.limit === 0 ? undefined : from + request.limit);
  const last = page.at(-1);
  const next = last === undefined || last === rows.at(-1) ? "" : encodeCursor(last.sortKey);
  return { instances: page.map(({ instance }) => instance), total: rows.length, next };
}

/** Returns the worst status of the instance's checks, or passing if it has none. */
function getWorstStatus({ checks }: InstanceWithChecks): string {
  let worst = "passing";
  for (const { status } of checks) if (getSeverity(status) < getSeverity(worst)) worst = status;
  return worst;
}

/** Treats an unknown status as critical. */
function getSeverity(status: string): string {
  return SEVERITY.get(status) ?? "0";
}

function buildSortKey(instance: InstanceWithChecks, { order }: InstanceQuery): string {
  const { service, node } = instance;
  const parts = [fold(service.service), fold(node.node), fold(service.id)];
  if (order === "status") parts.unshift(getSeverity(getWorstStatus(instance)));
  if (order === "node") parts.unshift(fold(node.node));
  return parts.join(SEPARATOR);
}

function hasTags({ service }: InstanceWithChecks, wanted: readonly string[]): boolean {
  if (wanted.length === 0) return true;
  const own = (service.tags ?? []).map(fold);
  return wanted.every((tag) => own.includes(tag));
}

function encodeCursor(sortKey: string): string {
  return Buffer.from(sortKey).toString("base64url");
}

function decodeCursor(cursor: string): string {
  const sortKey = Buffer.from(cursor, "base64url").toString("utf8");
  if (encodeCursor(sortKey) !== cursor || !sortKey.includes(SEPARATOR))
    throw new BadRequestError(`Invalid "after": no page ended at "${cursor}"`);
  return sortKey;
}

function fold(name: string): string {
  return name.toLowerCase();
}
