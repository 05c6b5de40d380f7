import { goJsonTime } from "../../../lib/platform/index.ts";

interface Versioned {
  readonly id: string;
  readonly modifyIndex: number;
  readonly createdAt: number;
  readonly updatedAt: number;
}

/** What each object of the cluster begins with. */
export function metaJson({ id, modifyIndex, createdAt, updatedAt }: Versioned): Readonly<Record<string, unknown>> {
  return { ID: id, Version: { Index: modifyIndex }, CreatedAt: goJsonTime(createdAt), UpdatedAt: goJsonTime(updatedAt) };
}

/** Go leaves out lists that are empty. */
export function listed<T>(name: string, values: readonly T[]): Readonly<Record<string, readonly T[]>> {
  return values.length === 0 ? {} : { [name]: values };
}

/** Go leaves out what is zero. */
export function filledIn(members: Readonly<Record<string, string | number | boolean | undefined>>): Readonly<Record<string, unknown>> {
  return Object.fromEntries(Object.entries(members).filter(([, value]) => value !== undefined && value !== "" && value !== 0 && value !== false));
}
