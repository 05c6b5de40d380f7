import type { ByteString } from "../../../lib/util/byte-string.ts";
import { SEMAPHORE_FLAGS } from "../../../lib/util/net/lock-flags.ts";
import { REPLAY_RULES } from "../replay-rules.ts";
import type { Steps } from "../steps.ts";
import type { Restore } from "./context.ts";

/**
 * Keeps the current list of a semaphore's holders, `PREFIX/.lock`, if the restore ends a client's lock
 * on `PREFIX/SESSION`. That client may still be working. Other clients treat its slot as taken until
 * the lock delay of its key has passed, but only while the list names it.
 */
export function* keepSemaphoreHolders({ current, restored, logVersion }: Restore): Steps {
  if (logVersion < REPLAY_RULES.restoreKeepsSemaphores) return;
  for (const { key, flags, session } of current.kv.by.session.valuesUnder("")) {
    yield 1;
    if (flags !== SEMAPHORE_FLAGS || restored.kv.rows.get(key)?.session === session) continue;
    const listKey = `${key.slice(0, key.lastIndexOf("/"))}/.lock` as ByteString;
    const list = current.kv.rows.get(listKey);
    if (list?.flags === SEMAPHORE_FLAGS) restored.kv.put(list);
  }
}
