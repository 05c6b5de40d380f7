import type { RaftNode } from "../cluster/raft/index.ts";
import type { Clock } from "../lib/platform/index.ts";
import { LEADER_CONTACT_TIMEOUT_MS } from "./limits.ts";

/**
 * Calls `onLost` whenever this server goes without a known leader for `LEADER_CONTACT_TIMEOUT_MS`.
 */
export function watchLeaderContactLoss(
  raft: Pick<RaftNode, "onLeadership">,
  clock: Pick<Clock, "after">,
  onLost: () => void,
): Disposable {
  let timer: Disposable | undefined;
  const stop = (): void => {
    timer?.[Symbol.dispose]();
    timer = undefined;
  };
  const subscription = raft.onLeadership(({ leader }) => {
    if (leader !== undefined) stop();
    else timer ??= clock.after(LEADER_CONTACT_TIMEOUT_MS, onLost);
  });
  return {
    [Symbol.dispose]: () => {
      subscription[Symbol.dispose]();
      stop();
    },
  };
}
