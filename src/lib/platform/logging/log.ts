import { redactText } from "../../util/net/redact-url.ts";
import type {
  Clock,
  LogBroadcaster,
  LoggedWarning,
  Logger,
  LogInput,
  LogLevel,
  LogLine,
  LogOptions,
} from "../interfaces.ts";
import { isLevelAtLeast, toLogFields } from "./log-format.ts";
import { isEvidence, RepeatedWarningTracker } from "./repeated-warnings.ts";

interface LogCall {
  readonly message: string;
  readonly fields: LogInput | undefined;
  readonly options?: LogOptions | undefined;
}

interface Listener {
  readonly level: LogLevel;
  readonly onLine: (line: LogLine) => void;
}

/**
 * Redacts all log lines, dispatches them to the listeners, and counts the warnings. Any other line
 * below every listener's level costs only a few comparisons.
 */
export class ProcessLogBroadcaster implements LogBroadcaster {
  readonly logger: Logger;
  readonly #clock: Clock;
  readonly #listeners = new Set<Listener>();
  readonly #warnings: RepeatedWarningTracker;
  #minLevel: LogLevel | undefined;

  constructor(clock: Clock, rootName: string) {
    this.#clock = clock;
    this.#warnings = new RepeatedWarningTracker(clock);
    this.logger = new NamedLogger(this, rootName);
  }

  listen(level: LogLevel, onLine: (line: LogLine) => void): Disposable {
    const listener = { level, onLine };
    this.#listeners.add(listener);
    this.#updateMinLevel();
    return {
      [Symbol.dispose]: () => {
        this.#listeners.delete(listener);
        this.#updateMinLevel();
      },
    };
  }

  listRepeatedWarnings(): readonly LoggedWarning[] {
    return this.#warnings.list();
  }

  publish(level: LogLevel, name: string, { message, fields, options }: LogCall): void {
    const isCounted = isEvidence(level, options);
    if (!isCounted && !this.wants(level)) return;
    const content = {
      level,
      name,
      message: redactText(message),
      fields: fields && toLogFields(fields),
    };
    const line: LogLine = {
      at: this.#clock.wall(),
      ...content,
      level: isCounted ? this.#warnings.record(content, options) : level,
    };
    if (options?.isSuppressed) return;
    for (const listener of this.#listeners)
      if (isLevelAtLeast(line.level, listener.level)) listener.onLine(line);
  }

  wants(level: LogLevel): boolean {
    return this.#minLevel !== undefined && isLevelAtLeast(level, this.#minLevel);
  }

  #updateMinLevel(): void {
    this.#minLevel = undefined;
    for (const { level } of this.#listeners)
      if (this.#minLevel === undefined || isLevelAtLeast(this.#minLevel, level))
        this.#minLevel = level;
  }
}

class NamedLogger implements Logger {
  readonly #hub: ProcessLogBroadcaster;
  readonly #name: string;

  constructor(hub: ProcessLogBroadcaster, name: string) {
    this.#hub = hub;
    this.#name = name;
  }

  named(name: string): Logger {
    return new NamedLogger(this.#hub, `${this.#name}.${name}`);
  }

  trace(message: string, fields?: LogInput): void {
    this.#hub.publish("trace", this.#name, { message, fields });
  }

  debug(message: string, fields?: LogInput, options?: LogOptions): void {
    this.#hub.publish("debug", this.#name, { message, fields, options });
  }

  info(message: string, fields?: LogInput, options?: LogOptions): void {
    this.#hub.publish("info", this.#name, { message, fields, options });
  }

  warn(message: string, fields?: LogInput, options?: LogOptions): void {
    this.#hub.publish("warn", this.#name, { message, fields, options });
  }

  error(message: string, fields?: LogInput, options?: LogOptions): void {
    this.#hub.publish("error", this.#name, { message, fields, options });
  }

  wants(level: LogLevel): boolean {
    return this.#hub.wants(level);
  }
}
