// The symbol under which a decoded mapping stores the source locations of its keys. The property
// survives spreading and merging, and is invisible to `Object.entries`, `deepEqual` and
// serialization.
import type { Location } from "../diagnostics.ts";
import type { MergeTag } from "../syntax/yaml.ts";

const ORIGINS = Symbol("origins");

/** The value of a key that Kvorum cannot apply. */
export interface UnsupportedValue {
  readonly action: "ignore" | "refuse";
  readonly reason: string;
  readonly value: unknown;
}

export interface KeyOrigin {
  readonly at: Location;
  readonly tag?: MergeTag;
  /** Set if Kvorum does not support the key. The key is then omitted from the decoded mapping. */
  readonly unsupported?: UnsupportedValue;
}

export interface Origins {
  readonly at: Location;
  readonly keys: ReadonlyMap<string, KeyOrigin>;
}

const UNKNOWN: Origins = { at: { file: "", line: 0, path: "" }, keys: new Map() };

export function withOrigins<T extends object>(value: T, origins: Origins): T {
  return { ...value, [ORIGINS]: origins };
}

export function getOrigins(value: object): Origins {
  return (value as { readonly [ORIGINS]?: Origins })[ORIGINS] ?? UNKNOWN;
}

/**
 * Returns the source location of a key in a decoded mapping. Falls back to the location of the
 * mapping itself.
 */
export function locate<T extends object>(owner: T, key?: keyof T & string): Location {
  const { at, keys } = getOrigins(owner);
  return (key === undefined ? undefined : keys.get(key)?.at) ?? at;
}

/** Returns a mapping's own entry, so that a name such as `constructor` is not found by accident. */
export function getEntry<T>(
  mapping: Readonly<Record<string, T>> | undefined,
  key: string,
): T | undefined {
  return mapping !== undefined && Object.hasOwn(mapping, key) ? mapping[key] : undefined;
}

export function isMapping(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}
