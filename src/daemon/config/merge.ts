import { type Definition, isList, isTree, type Setting } from "./settings.ts";

/** A configuration source: its name for error messages, and its validated settings. */
export interface Source {
  readonly name: string;
  readonly settings: Definition;
}

/**
 * Keys whose values are replaced instead of merged. Merging two checks would produce a third that
 * neither source defined.
 */
const REPLACED_KEYS: ReadonlySet<string> = new Set(["check", "service", "ca_config", "soa"]);

/**
 * Merges sources as Consul does. Later scalars replace earlier ones, objects are merged by key, and
 * lists are concatenated.
 */
export function mergeSettings(sources: readonly Definition[]): Definition {
  return sources.reduce<Definition>((merged, next) => mergeTwo(merged, next), {});
}

function mergeTwo(before: Definition, after: Definition): Definition {
  const out = new Map<string, Setting>(Object.entries(before));
  for (const [key, value] of Object.entries(after))
    out.set(key, REPLACED_KEYS.has(key) ? value : mergeSetting(out.get(key), value));
  return Object.fromEntries(out);
}

function mergeSetting(before: Setting | undefined, after: Setting): Setting {
  if (isList(before) && isList(after)) return [...before, ...after];
  return before !== undefined && isTree(before) && isTree(after) ? mergeTwo(before, after) : after;
}
