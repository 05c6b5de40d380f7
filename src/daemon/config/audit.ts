import type { ConfigReader } from "./reader.ts";
import { isSettingsTree, type SettingsTree } from "./settings.ts";

/** An audit log file. */
export interface AuditSink {
  readonly path: string;
  /** File size that triggers rotation, or 0 to disable rotation by size. */
  readonly rotateBytes: number;
  readonly rotateMs: number;
  /** Number of rotated files to keep: 0 keeps all, and -1 keeps none. */
  readonly rotateMaxFiles: number;
}

/** Sink options from Consul Enterprise's `audit` block that have only one supported value. */
const FIXED_OPTIONS: Readonly<Record<string, string>> = {
  type: "file",
  format: "json",
  delivery_guarantee: "best-effort",
};

/** Returns the configured audit sinks, or an empty list if auditing is disabled. */
export function readAuditSinks(reader: ConfigReader): readonly AuditSink[] {
  if (!reader.bool("audit.enabled")) return [];
  const sinks = reader.trees("audit.sink").flatMap((named) => Object.entries(named));
  if (sinks.length === 0)
    reader.errors.push("audit: logging is enabled, but no sink is configured");
  return sinks.flatMap(([name, sink]) =>
    isSettingsTree(sink) ? [parseSink(reader, `audit.sink.${name}`, sink)] : [],
  );
}

function parseSink(reader: ConfigReader, key: string, sink: SettingsTree): AuditSink {
  const text = (name: string): string => (typeof sink[name] === "string" ? sink[name] : "");
  const number = (name: string): number => (typeof sink[name] === "number" ? sink[name] : 0);
  for (const [name, only] of Object.entries(FIXED_OPTIONS))
    if (text(name) !== "" && text(name) !== only)
      reader.errors.push(
        `${key}.${name}: must be ${JSON.stringify(only)}, not ${JSON.stringify(text(name))}`,
      );
  if (text("path") === "") reader.errors.push(`${key}.path: missing`);
  return {
    path: text("path"),
    rotateBytes: number("rotate_bytes"),
    rotateMs: reader.durationText(`${key}.rotate_duration`, text("rotate_duration") || "24h"),
    rotateMaxFiles: number("rotate_max_files"),
  };
}
