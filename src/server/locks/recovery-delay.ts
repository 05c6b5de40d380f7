// The delay of all new locks, which follows a recovery that may have lost some.
import { crashOnBug } from "../../lib/util/assert.ts";
import { runInBackground } from "../../lib/util/async/background.ts";
import type { ByteString } from "../../lib/util/byte-string.ts";
import type { Scope } from "../../lib/util/scope.ts";
import type { ServerContext } from "../context.ts";
import { DELAY_OF_ALL_LOCKS } from "../state/index.ts";
import type { StateEventPublisher } from "../state-events.ts";

/** A timer can fire slightly early. */
const TIMER_MARGIN_MS = 100;

/**
 * Reports whether a lock attempt must wait for the key's own delay, or for that of a recovery. A
 * delayed key can have a holder after the state was replaced, and that session may renew its lock.
 */
export function isLockDelayed(
  { lockDelays, state }: ServerContext,
  { key, session }: { readonly key: ByteString; readonly session: string },
): boolean {
  const isDelayed = lockDelays.isDelayed(key) || lockDelays.isDelayed(DELAY_OF_ALL_LOCKS.key);
  return isDelayed && state.tables.kv.rows.get(key)?.session !== session;
}

/** Takes a snapshot when the delay ends. Each restart would otherwise load the delay again. */
export function snapshotAfterRecoveryDelay(
  { lockDelays, platform, raft }: ServerContext,
  hub: StateEventPublisher,
  scope: Scope,
): void {
  let timer: Disposable | undefined;
  const cancel = (): void => timer?.[Symbol.dispose]();
  const schedule = (): void => {
    const remainingMs = lockDelays.getRemainingMs(DELAY_OF_ALL_LOCKS.key);
    if (remainingMs === 0) return;
    cancel();
    timer = platform.clock.after(Math.ceil(remainingMs) + TIMER_MARGIN_MS, () =>
      runInBackground(raft.snapshotNow(), crashOnBug),
    );
  };
  scope.defer(cancel);
  scope.use(hub.onReplaced(schedule));
  schedule();
}
