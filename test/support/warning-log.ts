import type { Logger } from "../../src/lib/platform/index.ts";

/** Returns a logger that appends warnings and errors to `lines`, and drops other messages. */
export function createWarningLog(lines: string[] = []): Logger {
  const ignore = (): void => undefined;
  const record = (message: string): void => void lines.push(message);
  const logger: Logger = {
    named: () => logger,
    trace: ignore,
    debug: ignore,
    info: ignore,
    warn: record,
    error: record,
  };
  return logger;
}
