import { Re2Pattern } from "../../lib/util/re2-pattern.ts";
import type { SerfQueryMessage } from "./core/index.ts";
import { WireError } from "./wire/error.ts";
import { decodeQueryFilter } from "./wire/serf.ts";

/**
 * Returns whether all of a query's filters match a node's name and tags. A malformed filter matches
 * nothing.
 */
export function matchesQueryFilters(
  filters: SerfQueryMessage["filters"],
  name: string,
  tags: ReadonlyMap<string, string>,
): boolean {
  return (filters ?? []).every((each) => matches(each, name, tags));
}

function matches(
  bytes: Uint8Array | undefined,
  name: string,
  tags: ReadonlyMap<string, string>,
): boolean {
  try {
    const filter = decodeQueryFilter(bytes);
    if (filter === undefined) return false;
    if (filter.kind === "nodes") return filter.names.includes(name);
    return Re2Pattern.parse(filter.expression)?.test(tags.get(filter.tag) ?? "") ?? false;
  } catch (error) {
    if (!(error instanceof WireError)) throw error;
    return false;
  }
}
