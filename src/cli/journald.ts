import { fstatSync } from "node:fs";
import type { LogLevel } from "../lib/platform/index.ts";
import type { Terminal } from "./command.ts";

/** Syslog priorities, as described in sd-daemon(3). */
export const SYSLOG_PRIORITIES: Readonly<Record<LogLevel, number>> = {
  trace: 7,
  debug: 7,
  info: 6,
  warn: 4,
  error: 3,
};

/** Reports whether a file descriptor is connected to the systemd journal (systemd.exec(5)). */
export function isJournaldStream(fd: number, env: Terminal["env"]): boolean {
  const stream = env["JOURNAL_STREAM"];
  if (!stream) return false;
  const { dev, ino } = fstatSync(fd, { bigint: true });
  return stream === `${dev}:${ino}`;
}

/** Prefixes every line with the priority that journald reads and strips. */
export function addJournaldPriority(text: string, level: LogLevel): string {
  return text.replace(/(^|\n)(?=[^\n])/g, `$1<${SYSLOG_PRIORITIES[level]}>`);
}

/** Returns a terminal whose error lines have the priority `err` if they go to the journal. */
export function withJournaldErrorPriority(terminal: Terminal): Terminal {
  if (!isJournaldStream(2, terminal.env)) return terminal;
  return { ...terminal, error: (line) => terminal.error(addJournaldPriority(line, "error")) };
}
