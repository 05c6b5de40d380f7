import type { Reader } from "./reader.ts";
import { type Definition, isTree } from "./settings.ts";

/** A file that tells who changed what. */
export interface AuditSink {
  readonly path: string;
  /** 0: a new file is begun whatever the size of the last one. */
  readonly rotateBytes: number;
  readonly rotateMs: number;
  /** Old files to keep; 0: all, -1: none. */
  readonly rotateMaxFiles: number;
}

/** What each sink may say besides: there is one way to do it. Consul Enterprise docs, `audit`. */
const FIXED: Readonly<Record<string, string>> = { type: "file", format: "json", delivery_guarantee: "best-effort" };

/** The files of `audit`; none when it is off. */
export function auditSinks(from: Reader): readonly AuditSink[] {
  if (!from.bool("audit.enabled")) return [];
  const sinks = from.trees("audit.sink").flatMap((named) => Object.entries(named));
  if (sinks.length === 0) from.errors.push("audit: it is enabled, but no sink says where to write");
  return sinks.flatMap(([name, sink]) => (isTree(sink) ? [sinkOf(from, `audit.sink.${name}`, sink)] : []));
}

function sinkOf(from: Reader, key: string, sink: Definition): AuditSink {
  const text = (name: string): string => (typeof sink[name] === "string" ? sink[name] : "");
  const number = (name: string): number => (typeof sink[name] === "number" ? sink[name] : 0);
  for (const [name, only] of Object.entries(FIXED))
    if (text(name) !== "" && text(name) !== only) from.errors.push(`${key}.${name}: must be ${JSON.stringify(only)}, not ${JSON.stringify(text(name))}`);
  if (text("path") === "") from.errors.push(`${key}.path: missing`);
  return {
    path: text("path"),
    rotateBytes: number("rotate_bytes"),
    rotateMs: from.durationText(`${key}.rotate_duration`, text("rotate_duration") || "24h"),
    rotateMaxFiles: number("rotate_max_files"),
  };
}
