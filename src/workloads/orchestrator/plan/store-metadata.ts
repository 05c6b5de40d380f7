export type StoreMetadata = "createIndex" | "modifyIndex" | "createdAt" | "updatedAt";

/** Strips the indexes and timestamps from a row, since the store sets them on write. */
export function omitStoreMetadata<T extends { readonly [K in StoreMetadata]: number }>(
  row: T,
): Omit<T, StoreMetadata> {
  const {
    createIndex: _createIndex,
    modifyIndex: _modifyIndex,
    createdAt: _createdAt,
    updatedAt: _updatedAt,
    ...rest
  } = row;
  return rest;
}
