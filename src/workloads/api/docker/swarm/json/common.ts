import { formatGoJsonTime } from "../../../../../lib/platform/index.ts";
import type { ObjectRow } from "../../../../../model/index.ts";
import type { EngineObjectMeta } from "../../../../../model/workload/index.ts";

/** Returns the metadata fields common to all Swarm objects. */
export function serializeObjectMeta({
  id,
  modifyIndex,
  createdAt,
  updatedAt,
}: ObjectRow): EngineObjectMeta {
  return {
    ID: id,
    Version: { Index: modifyIndex },
    CreatedAt: formatGoJsonTime(createdAt),
    UpdatedAt: formatGoJsonTime(updatedAt),
  };
}

/** Returns `{ [name]: values }`, or an empty object if the list is empty, like Go's `omitempty`. */
export function omitEmptyList<Name extends string, T>(
  name: Name,
  values: readonly T[],
): { readonly [K in Name]?: readonly T[] } {
  return values.length === 0 ? {} : ({ [name]: values } as Record<Name, readonly T[]>);
}

/** Omits fields with zero values, like Go's `omitempty`. */
export function omitZeroValues<T extends Record<string, string | number | boolean | undefined>>(
  fields: T,
): { readonly [K in keyof T]?: NonNullable<T[K]> } {
  return Object.fromEntries(
    Object.entries(fields).filter(
      ([, value]) => value !== undefined && value !== "" && value !== 0 && value !== false,
    ),
  ) as { [K in keyof T]?: NonNullable<T[K]> };
}
