import { byteStringToUtf8 } from "../../../lib/util/byte-string.ts";
import type { ServiceKeys, ServiceLock, ServiceRow } from "../../../model/workload/index.ts";
import { deriveSessionSuffix, type OrchestratorContext } from "../../../server/index.ts";

const MAX_LISTED_LOCKS = 20;

/** Returns a service's key prefixes and locks, or `undefined` if it has no access to keys. */
export function* describeServiceKeys(
  context: OrchestratorContext,
  { id, spec }: ServiceRow,
): Generator<void, ServiceKeys | undefined> {
  const access = spec.TaskTemplate.KeyAccess;
  if (access === undefined) return undefined;
  const suffix = deriveSessionSuffix(id);
  const locks: ServiceLock[] = [];
  for (const { key, session } of context.listLockedKeys?.() ?? []) {
    yield;
    if (!session.endsWith(suffix)) continue;
    if (locks.length === MAX_LISTED_LOCKS) return { ...access, Locks: locks, HasMoreLocks: true };
    locks.push({ Key: byteStringToUtf8(key), Session: session });
  }
  return { ...access, Locks: locks, HasMoreLocks: false };
}
