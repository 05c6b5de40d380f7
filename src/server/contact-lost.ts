import type { RaftNode } from "../cluster/raft/index.ts";
import type { Clock } from "../lib/platform/index.ts";
import { contactLostMs } from "./limits.ts";

/** Calls whenever this server has known no leader for `contactLostMs`. */
export function onContactLost(raft: Pick<RaftNode, "onLeadership">, clock: Pick<Clock, "after">, lost: () => void): Disposable {
  let timer: Disposable | undefined;
  const stop = (): void => {
    timer?.[Symbol.dispose]();
    timer = undefined;
  };
  const listening = raft.onLeadership(({ leader }) => {
    if (leader !== undefined) stop();
    else timer ??= clock.after(contactLostMs, lost);
  });
  return {
    [Symbol.dispose]: () => {
      listening[Symbol.dispose]();
      stop();
    },
  };
}
