import { RecurringTask, WallClockMonitor } from "../../lib/platform/index.ts";
import { getErrorMessage } from "../../lib/util/errors.ts";
import type { Scope } from "../../lib/util/scope.ts";
import { propose, type ServerContext } from "../context.ts";
import { CATALOG_TOMBSTONE_GC_INTERVAL_MS, CATALOG_TOMBSTONE_TTL_MS } from "../limits.ts";

/**
 * Periodically deletes expired records of catalog removals. Uses a Raft command so that all servers
 * delete the same records. It waits for one interval after an election or a jump of the clock, so
 * that a clock that is briefly ahead deletes none.
 */
export function startRemovalTombstoneGc(context: ServerContext, term: Scope): void {
  const { clock } = context.platform;
  const wallClock = new WallClockMonitor(clock);
  const loop = new RecurringTask({
    clock,
    run: async () => {
      const before = clock.wall() - CATALOG_TOMBSTONE_TTL_MS;
      const oldest = context.state.oldestRemoval();
      const isOver = wallClock.createExpiryTest(CATALOG_TOMBSTONE_GC_INTERVAL_MS);
      if (
        oldest !== undefined &&
        oldest < before &&
        isOver(oldest, oldest + CATALOG_TOMBSTONE_TTL_MS)
      )
        await propose(context, "catalog.reap", { before });
    },
    pauseMs: () => CATALOG_TOMBSTONE_GC_INTERVAL_MS,
    failed: (error) =>
      context.logger.warn("Failed to delete expired catalog removal records", {
        error: getErrorMessage(error),
      }),
  });
  term.use(loop).next(0);
}
