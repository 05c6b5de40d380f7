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

/** Reports whether a key is under its own delay, or under that of a recovery. */
export function isLockDelayed({ lockDelays, state }: ServerContext, key: ByteString): boolean {
  if (lockDelays.isDelayed(key)) return true;
  return lockDelays.isDelayed(DELAY_OF_ALL_LOCKS.key) && !state.tables.kv.rows.get(key)?.session;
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
