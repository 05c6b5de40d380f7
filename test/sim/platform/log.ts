import {
  type LogBroadcaster,
  type Logger,
  type LogInput,
  type LogLevel,
  type Metrics,
  toLogFields,
} from "../../../src/lib/platform/index.ts";
import type { SimProcess } from "../engine/process.ts";
import type { Scheduler } from "../engine/scheduler.ts";

/** Creates a log hub that writes only to the simulation trace. */
export function simLog(scheduler: Scheduler, process: SimProcess): LogBroadcaster {
  return {
    logger: loggerNamed(scheduler, process, "main"),
    listen: () => ({ [Symbol.dispose]: () => undefined }),
  };
}

function loggerNamed(scheduler: Scheduler, process: SimProcess, name: string): Logger {
  const logAt = (level: LogLevel) => (message: string, fields?: LogInput) => {
    if (!process.alive) return;
    scheduler.note(
      message.length,
      () =>
        `${process.name} ${level} ${name}: ${message}${fields === undefined ? "" : ` ${JSON.stringify(toLogFields(fields))}`}`,
    );
  };
  return {
    named: (other) => loggerNamed(scheduler, process, other),
    trace: logAt("trace"),
    debug: logAt("debug"),
    info: logAt("info"),
    warn: logAt("warn"),
    error: logAt("error"),
  };
}

const noop = (): void => undefined;

/** No-op metrics. */
export const NO_METRICS: Metrics = {
  counter: () => ({ add: noop }),
  gauge: () => ({ set: noop }),
  histogram: () => ({ observe: noop }),
};
