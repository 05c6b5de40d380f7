import type { Clock, LogLevel, LogLine } from "../../../lib/platform/index.ts";
import { watchStreamAccess } from "../../callers/index.ts";
import type { RouteContext } from "../route.ts";
import type { EventStreamBody } from "./route-response.ts";

/** How often `agent/monitor` tries to report dropped lines to a client that is behind. */
const DROPPED_LOG_REPORT_INTERVAL_MS = 1_000;

/**
 * Streams the agent's log. If the client is too slow, lines are dropped so that logging never
 * blocks. Once the client catches up, a warning reports how many lines were dropped.
 */
export function streamLog(
  { log, clock }: RouteContext["platform"],
  level: LogLevel,
  format: (line: LogLine) => string,
): EventStreamBody {
  return {
    listen(sink) {
      let dropped = 0;
      let retry: Disposable | undefined;
      const reportDropped = (): void => {
        if (dropped === 0) return;
        const message = "Dropped log lines because the client is reading too slowly";
        if (
          sink.write(
            `${format({ at: clock.wall(), level: "warn", name: "agent.http", message, fields: { dropped } })}\n`,
          )
        )
          dropped = 0;
        else scheduleRetry();
      };
      const scheduleRetry = (): void => {
        retry ??= clock.after(DROPPED_LOG_REPORT_INTERVAL_MS, () => {
          retry = undefined;
          reportDropped();
        });
      };
      const subscription = log.listen(level, (line) => {
        reportDropped();
        if (dropped === 0 && sink.write(`${format(line)}\n`)) return;
        dropped += 1;
        scheduleRetry();
      });
      return {
        [Symbol.dispose]: () => {
          subscription[Symbol.dispose]();
          retry?.[Symbol.dispose]();
        },
      };
    },
  };
}

/** Ends a stream once `checkAccess` rejects with code `permission-denied`. */
export function endWhenDenied(
  body: EventStreamBody,
  clock: Clock,
  checkAccess: () => Promise<void>,
): EventStreamBody {
  return {
    listen(sink) {
      const watch = watchStreamAccess(clock, checkAccess, () => sink.end(""));
      const listener = body.listen(sink);
      return {
        [Symbol.dispose]: () => {
          watch[Symbol.dispose]();
          listener[Symbol.dispose]();
        },
      };
    },
  };
}
