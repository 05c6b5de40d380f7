import type { Clock, LogBroadcaster, Logger, LogInput, LogLevel, LogLine } from "../interfaces.ts";
import { isLevelAtLeast, toLogFields } from "./log-format.ts";

interface Listener {
  readonly level: LogLevel;
  readonly onLine: (line: LogLine) => void;
}

/**
 * Dispatches all log lines to the listeners. A line below every listener's level costs only two
 * comparisons.
 */
export class ProcessLogBroadcaster implements LogBroadcaster {
  readonly logger: Logger;
  readonly #clock: Clock;
  readonly #listeners = new Set<Listener>();
  #minLevel: LogLevel | undefined;

  constructor(clock: Clock, rootName: string) {
    this.#clock = clock;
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

  publish(level: LogLevel, name: string, message: string, fields: LogInput | undefined): void {
    if (!this.wants(level)) return;
    const line: LogLine = {
      at: this.#clock.wall(),
      level,
      name,
      message,
      fields: fields && toLogFields(fields),
    };
    for (const listener of this.#listeners)
      if (isLevelAtLeast(level, listener.level)) listener.onLine(line);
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
    this.#hub.publish("trace", this.#name, message, fields);
  }

  debug(message: string, fields?: LogInput): void {
    this.#hub.publish("debug", this.#name, message, fields);
  }

  info(message: string, fields?: LogInput): void {
    this.#hub.publish("info", this.#name, message, fields);
  }

  warn(message: string, fields?: LogInput): void {
    this.#hub.publish("warn", this.#name, message, fields);
  }

  error(message: string, fields?: LogInput): void {
    this.#hub.publish("error", this.#name, message, fields);
  }

  wants(level: LogLevel): boolean {
    return this.#hub.wants(level);
  }
}
