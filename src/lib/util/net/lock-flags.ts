// Consul's clients mark the keys of their locks and semaphores with these flags.
export const LOCK_FLAGS = 0x2ddccbc058a50c18n;
export const SEMAPHORE_FLAGS = 0xe0f69a2baa414de0n;

/** Reports whether an entry is a part of a lock or a semaphore, even if no session holds it. */
export function hasLockFlags({ flags }: { readonly flags: bigint }): boolean {
  return flags === LOCK_FLAGS || flags === SEMAPHORE_FLAGS;
}
