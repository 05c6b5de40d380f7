// The symbol under which a decoded mapping stores the source locations of its keys. The property
// survives spreading and merging, and is invisible to `Object.entries`, `deepEqual` and
// serialization.
import type { SourceLocation } from "../diagnostics.ts";
import type { MergeTag } from "../syntax/yaml.ts";

const ORIGINS = Symbol("origins");

/** The value of an unsupported Compose key, and the reason why the key is ignored or rejected. */
export interface UnsupportedValue {
  /** With `accept`, the key causes no warning, because docker compose would not apply it either. */
  readonly action: "accept" | "ignore" | "refuse";
  readonly reason: string;
  readonly value: unknown;
}

export interface KeySourceInfo {
  readonly at: SourceLocation;
  readonly tag?: MergeTag;
  /** Set if Kvorum does not support the key. The key is then omitted from the decoded mapping. */
  readonly unsupported?: UnsupportedValue;
}

export interface MappingSourceInfo {
  readonly at: SourceLocation;
  readonly keys: ReadonlyMap<string, KeySourceInfo>;
}

const UNKNOWN: MappingSourceInfo = { at: { file: "", line: 0, path: "" }, keys: new Map() };

export function attachSourceInfo<T extends object>(value: T, origins: MappingSourceInfo): T {
  return { ...value, [ORIGINS]: origins };
}

export function getSourceInfo(value: object): MappingSourceInfo {
  return (value as { readonly [ORIGINS]?: MappingSourceInfo })[ORIGINS] ?? UNKNOWN;
}

/**
 * Returns the source location of a key in a decoded mapping. Falls back to the location of the
 * mapping itself.
 */
export function getKeyLocation<T extends object>(owner: T, key?: keyof T & string): SourceLocation {
  const { at, keys } = getSourceInfo(owner);
  return (key === undefined ? undefined : keys.get(key)?.at) ?? at;
}
