import type { ConfigReader } from "./reader.ts";
import { type Definition, isTree } from "./settings.ts";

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
export function auditSinks(from: ConfigReader): readonly AuditSink[] {
  if (!from.bool("audit.enabled")) return [];
  const sinks = from.trees("audit.sink").flatMap((named) => Object.entries(named));
  if (sinks.length === 0) from.errors.push("audit: it is enabled, but no sink says where to write");
  return sinks.flatMap(([name, sink]) =>
    isTree(sink) ? [parseSink(from, `audit.sink.${name}`, sink)] : [],
  );
}

function parseSink(from: ConfigReader, key: string, sink: Definition): AuditSink {
  const text = (name: string): string => (typeof sink[name] === "string" ? sink[name] : "");
  const number = (name: string): number => (typeof sink[name] === "number" ? sink[name] : 0);
  for (const [name, only] of Object.entries(FIXED_OPTIONS))
    if (text(name) !== "" && text(name) !== only)
      from.errors.push(
        `${key}.${name}: must be ${JSON.stringify(only)}, not ${JSON.stringify(text(name))}`,
      );
  if (text("path") === "") from.errors.push(`${key}.path: missing`);
  return {
    path: text("path"),
    rotateBytes: number("rotate_bytes"),
    rotateMs: from.durationText(`${key}.rotate_duration`, text("rotate_duration") || "24h"),
    rotateMaxFiles: number("rotate_max_files"),
  };
}
