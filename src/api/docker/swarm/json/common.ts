import { formatGoJsonTime } from "../../../../lib/platform/index.ts";

interface Versioned {
  readonly id: string;
  readonly modifyIndex: number;
  readonly createdAt: number;
  readonly updatedAt: number;
}

/** Returns the metadata fields common to all Swarm objects. */
export function serializeObjectMeta({
  id,
  modifyIndex,
  createdAt,
  updatedAt,
}: Versioned): Readonly<Record<string, unknown>> {
  return {
    ID: id,
    Version: { Index: modifyIndex },
    CreatedAt: formatGoJsonTime(createdAt),
    UpdatedAt: formatGoJsonTime(updatedAt),
  };
}

/** Returns `{ [name]: values }`, or an empty object if the list is empty, like Go's `omitempty`. */
export function omitEmptyList<T>(
  name: string,
  values: readonly T[],
): Readonly<Record<string, readonly T[]>> {
  return values.length === 0 ? {} : { [name]: values };
}

/** Omits fields with zero values, like Go's `omitempty`. */
export function omitZeroValues(
  fields: Readonly<Record<string, string | number | boolean | undefined>>,
): Readonly<Record<string, unknown>> {
  return Object.fromEntries(
    Object.entries(fields).filter(
      ([, value]) => value !== undefined && value !== "" && value !== 0 && value !== false,
    ),
  );
}
