import { getErrorMessage } from "../../util/errors.ts";
import { redactText } from "../../util/net/redact-url.ts";
import type { LogFields, LogInput, LogLevel, LogLine } from "../interfaces.ts";

const PADDED: { readonly [K in LogLevel]: string } = {
  trace: "[TRACE]",
  debug: "[DEBUG]",
  info: "[INFO] ",
  warn: "[WARN] ",
  error: "[ERROR]",
};
const RANKS: { readonly [K in LogLevel]: number } = {
  trace: 0,
  debug: 1,
  info: 2,
  warn: 3,
  error: 4,
};

/** Reports whether `level` is at least as severe as `minLevel`. */
export function isLevelAtLeast(level: LogLevel, minLevel: LogLevel): boolean {
  return RANKS[level] >= RANKS[minLevel];
}

/**
 * Formats a line as Consul's agent does, without a newline: `2026-11-20T10:42:50.123Z [INFO] agent:
 * message: key=value`.
 */
export function formatLogLine(line: LogLine): string {
  return `${new Date(line.at).toISOString()} ${PADDED[line.level]} ${formatLogText(line)}`;
}

/** Formats a line without its time and level. */
export function formatLogText(line: Pick<LogLine, "name" | "message" | "fields">): string {
  let text = `${line.name}: ${line.message}`;
  let separator = ": ";
  for (const [key, value] of Object.entries(line.fields ?? {})) {
    if (value === undefined) continue;
    text += `${separator}${key}=${typeof value === "string" && needsQuotes(value) ? JSON.stringify(value) : value}`;
    separator = " ";
  }
  return text;
}

/** Formats a line as a JSON object with the field names of Consul's `log_json`. */
export function formatLogJson(line: LogLine): string {
  return JSON.stringify({
    "@level": line.level,
    "@message": line.message,
    "@module": line.name,
    // Consul uses microsecond precision.
    "@timestamp": new Date(line.at).toISOString().replace("Z", "000Z"),
    ...line.fields,
  });
}

function needsQuotes(value: string): boolean {
  return /[ \t\n\r]/.test(value);
}

/** Replaces a thrown value in the field `error` with its message, and redacts all text. */
export function toLogFields(input: LogInput): LogFields {
  const fields: Record<string, unknown> = {};
  for (const [name, value] of Object.entries(input)) {
    const isThrown = name === "error" && typeof value === "object";
    const shown = isThrown ? getErrorMessage(value) : value;
    fields[name] = typeof shown === "string" ? redactText(shown) : shown;
  }
  return fields as LogFields;
}

/** Returns the level with this name in any letter case. As in Consul, `err` means `error`. */
export function findLogLevel(text: string): LogLevel | undefined {
  const name = text.toLowerCase().replace(/^err$/, "error");
  return (["trace", "debug", "info", "warn", "error"] as const).find((level) => level === name);
}
