/**
 * Merge keys for a service's lists. An item in a later file replaces the item with the same key.
 * Other lists are concatenated without duplicates.
 */
const MERGE_KEYS: Readonly<Record<string, (item: never) => string>> = {
  volumes: ({ target }: { readonly target?: string }) => target ?? "",
  secrets: ({ target, source }: { readonly target?: string; readonly source?: string }) =>
    target ?? source ?? "",
  configs: ({ target, source }: { readonly target?: string; readonly source?: string }) =>
    target ?? source ?? "",
  ports: ({
    target,
    published,
    protocol = "tcp",
  }: {
    readonly target?: number;
    readonly published?: number;
    readonly protocol?: string;
  }) => `${published ?? `any for ${target}`}/${protocol}`,
};
/** Lists that are replaced entirely instead of merged. */
const REPLACED_LISTS = new Set(["command", "entrypoint", "test"]);

/**
 * Merges a later file's value into an earlier one. Mappings are merged by key, lists are combined,
 * and other values are replaced.
 */
export function mergeComposeValues<T>(before: T, after: T, key = ""): T {
  if (after === undefined) return before;
  if (before === undefined || REPLACED_LISTS.has(key)) return after;
  if (Array.isArray(before) && Array.isArray(after)) {
    const keyOf = (MERGE_KEYS[key] ?? JSON.stringify) as (item: unknown) => string;
    const items = new Map<string, unknown>();
    for (const item of [...before, ...after]) items.set(keyOf(item), item);
    return [...items.values()] as T;
  }
  if (!isMapping(before) || !isMapping(after)) return after;
  const all: Record<string, unknown> = { ...before };
  for (const [name, value] of Object.entries(after))
    all[name] = mergeComposeValues(before[name], value, name);
  return all as T;
}

function isMapping(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}
