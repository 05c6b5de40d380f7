import type { Clock, LogLevel, LogLine } from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { DROPPED_LOG_REPORT_INTERVAL_MS, STREAM_ACCESS_CHECK_INTERVAL_MS } from "./limits.ts";
import type { RouteContext } from "./route.ts";
import type { EventStreamBody } from "./route-response.ts";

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

/**
 * Ends a stream once `checkAccess` rejects with code `permission-denied`. Other errors are ignored,
 * because the log is needed most when the servers are unreachable.
 */
export function endWhenDenied(
  body: EventStreamBody,
  clock: Clock,
  checkAccess: () => Promise<void>,
): EventStreamBody {
  return {
    listen(sink) {
      let isOpen = true;
      const check = async (): Promise<void> => {
        try {
          await checkAccess();
        } catch (error) {
          crashOnBug(error);
          if (error instanceof KvorumError && error.code === "permission-denied")
            return sink.end("");
        }
        if (isOpen) timer = clock.after(STREAM_ACCESS_CHECK_INTERVAL_MS, () => void check());
      };
      let timer = clock.after(STREAM_ACCESS_CHECK_INTERVAL_MS, () => void check());
      const listener = body.listen(sink);
      return {
        [Symbol.dispose]: () => {
          isOpen = false;
          timer[Symbol.dispose]();
          listener[Symbol.dispose]();
        },
      };
    },
  };
}
