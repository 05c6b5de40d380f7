import type { RaftLogEntry, RaftNode, RaftStorage } from "../../../src/cluster/raft/index.ts";
import { readStamp } from "../../../src/server/state/index.ts";
import type { SimProcess } from "../engine/process.ts";
import type { Scheduler } from "../engine/scheduler.ts";
import { defineCases } from "./cases.ts";

const RULE = "a leader's stamps";
const countStamp = defineCases(RULE, []);

/**
 * Wraps a server's log, and checks that the stamps of its own entries fall no further than its
 * clock has. Receipts age by each forward step, so unordered stamps would expire them early.
 */
export function observeStamps(
  log: RaftStorage["log"],
  scheduler: Scheduler,
  process: SimProcess,
  getRaft: () => Pick<RaftNode, "status"> | undefined,
): RaftStorage["log"] {
  let previousMs = 0;
  let totalFallMs = 0;
  const check = (entry: RaftLogEntry): void => {
    const timeMs = entry.kind === "command" ? readStamp(entry.data).timeMs : 0;
    if (timeMs === 0) return;
    countStamp();
    const fallMs = Math.max(0, previousMs - timeMs);
    previousMs = timeMs;
    totalFallMs += fallMs;
    if (totalFallMs > Math.ceil(process.wallSetbackMs))
      scheduler.fail(
        RULE,
        `${process.name} dated entry ${entry.index} ${fallMs} ms before its predecessor`,
      );
  };
  return {
    ...log,
    write(batch) {
      const { role, term } = getRaft()?.status() ?? {};
      for (const entry of batch.entries) if (role === "leader" && entry.term === term) check(entry);
      return log.write(batch);
    },
  };
}
