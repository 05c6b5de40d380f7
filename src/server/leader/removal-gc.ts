import { Recurring } from "../../lib/platform/index.ts";
import { messageOf } from "../../lib/util/errors.ts";
import type { Scope } from "../../lib/util/scope.ts";
import { propose, type ServerContext } from "../context.ts";
import { removalLookMs, removalTtlMs } from "../limits.ts";

/** Forgets removals from the catalog that no agent will come back to, by a command, so that all servers forget the same. */
export function reapRemovals(context: ServerContext, term: Scope): void {
  const { clock } = context.platform;
  const looks = new Recurring({
    clock,
    run: async () => {
      const before = clock.wall() - removalTtlMs;
      const oldest = context.state.oldestRemoval();
      if (oldest !== undefined && oldest < before) await propose(context, "catalog.reap", { before });
    },
    pauseMs: () => removalLookMs,
    failed: (error) => context.logger.warn("Cannot delete old removals from the catalog", { error: messageOf(error) }),
  });
  term.use(looks).next(0);
}
