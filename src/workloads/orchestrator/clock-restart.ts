import { onClockJump } from "../../lib/platform/index.ts";
import type { Scope } from "../../lib/util/scope.ts";
import type { OrchestratorContext } from "../../server/index.ts";

/**
 * Runs a control loop for a leadership term, and restarts it whenever the wall clock jumps. The
 * loop's timers were computed from the old time, and a new loop derives them from the store again.
 * `run` must return promptly when its signal aborts.
 */
export function spawnOnWallClock(
  { platform, logger }: Pick<OrchestratorContext, "platform" | "logger">,
  term: Scope,
  name: string,
  run: (signal: AbortSignal) => Promise<void>,
): void {
  term.spawn(name, async (signal) => {
    let current = new AbortController();
    signal.addEventListener("abort", () => current.abort());
    using _jumps = onClockJump(platform.clock, (jumpMs) => {
      logger.info("The clock jumped; restarting a controller", {
        controller: name,
        seconds: Math.round(jumpMs / 1000),
      });
      current.abort();
    });
    while (!signal.aborted) {
      current = new AbortController();
      await run(current.signal);
    }
  });
}
