import { posix } from "node:path";
import { getOwnEntry, isRecord } from "../../../../lib/util/objects.ts";
import { runAllSteps } from "../../../../lib/util/steps.ts";
import type { ComposeDialect } from "../schema/decoders.ts";
import type { ComposeMount } from "../schema/mounts.ts";
import type { ComposePort } from "../schema/ports.ts";
import type { ComposeFileReference } from "../schema/service.ts";
import type { ComposeDevice } from "../schema/service-values.ts";
import { attachSourceInfo, getSourceInfo } from "../schema/source-info.ts";

/** Identifies the items of a list. A later item replaces an earlier one with the same identity. */
const ITEM_IDENTITIES: Readonly<Record<string, (item: never, dialect: ComposeDialect) => string>> =
  {
    volumes: ({ target }: ComposeMount) => target,
    devices: ({ target }: ComposeDevice) => target,
    secrets: ({ source, target = source }: ComposeFileReference) =>
      posix.resolve("/run/secrets", target),
    configs: ({ source, target = source }: ComposeFileReference) => posix.resolve("/", target),
    tmpfs: (mount: string) => mount.split(":")[0] ?? "",
    ports: ({ host_ip = "0.0.0.0", published, target, protocol }: ComposePort, dialect) =>
      dialect === "stack" && published !== undefined
        ? `${host_ip} ${published}/${protocol}`
        : `${host_ip} ${published}:${target}/${protocol}`,
  };

/** Lists that are replaced entirely instead of merged. */
const REPLACED_LISTS = new Set(["command", "entrypoint", "test"]);
const ITEMS_PER_STEP = 1024;

/** Deduplicates the list under `key`, keeping the last of the items that have the same identity. */
export function dedupeMergedList<T>(
  key: string,
  items: readonly T[],
  dialect: ComposeDialect,
): T[] {
  return runAllSteps(dedupeInSteps(key, items, dialect));
}

/** Like `dedupeMergedList`, but yields regularly. */
export function* dedupeInSteps<T>(
  key: string,
  items: readonly T[],
  dialect: ComposeDialect,
): Generator<void, T[]> {
  const identify = getOwnEntry(ITEM_IDENTITIES, key) ?? ((item) => JSON.stringify(item));
  // An undecoded file can contain items in the short syntax. Such items are compared by their
  // entire value.
  const getIdentity = (item: T): string =>
    typeof item === "object" || key === "tmpfs" ? identify(item as never, dialect) : String(item);
  const unique = new Map<string, T>();
  for (const [at, item] of items.entries()) {
    if (at % ITEMS_PER_STEP === 0) yield;
    unique.set(getIdentity(item), item);
  }
  return [...unique.values()];
}

/**
 * Merges a mapping from a later file into an earlier one. Mappings are merged by key, lists are
 * combined, and other values are replaced. `!reset` removes a key, and `!override` replaces it.
 */
export function mergeMappings<T extends object>(base: T, override: T, dialect: ComposeDialect): T {
  const baseOrigins = getSourceInfo(base);
  const { at, keys } = getSourceInfo(override);
  const entries = new Map<string, unknown>(Object.entries(base));
  for (const [key, { tag }] of keys) if (tag !== undefined) entries.delete(key);
  for (const [key, value] of Object.entries(override))
    entries.set(key, mergeValues(key, entries.get(key), value, dialect));
  return attachSourceInfo(Object.fromEntries(entries) as T, {
    at: baseOrigins.at.line === 0 ? at : baseOrigins.at,
    keys: new Map([...baseOrigins.keys, ...keys]),
  });
}

function mergeValues(
  key: string,
  base: unknown,
  override: unknown,
  dialect: ComposeDialect,
): unknown {
  if (Array.isArray(base) && Array.isArray(override))
    return REPLACED_LISTS.has(key)
      ? override
      : dedupeMergedList(key, [...base, ...override], dialect);
  if (!isRecord(base) || !isRecord(override)) return override;
  // Do not merge the options of different log drivers, because each driver has its own options.
  const drivers = new Set([base["driver"], override["driver"], undefined]);
  if (key === "logging" && drivers.size > 2) return override;
  return mergeMappings(base, override, dialect);
}
