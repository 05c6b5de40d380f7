import type { JsonObject } from "../../../lib/util/json.ts";

/** ` - name=value` lines, in the order of the names. */
export function labelLines(labels: JsonObject, indent = " "): readonly string[] {
  return Object.entries(labels)
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, value]) => `${indent}- ${name}${value === "" ? "" : `=${String(value)}`}`);
}

/** Bytes in binary units with up to four digits, such as `1.944GiB`. */
export function binaryBytes(bytes: number): string {
  const units = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];
  let [value, at] = [bytes, 0];
  while (value >= 1024 && at < units.length - 1) [value, at] = [value / 1024, at + 1];
  return `${Number(value.toPrecision(4))}${units[at]}`;
}

/** `2026-12-21 04:55:01.123 +0000 utc`, as docker prints times for people. */
export function prettyTime(json: string): string {
  return `${json.replace("T", " ").replace(/Z$/, "")} +0000 utc`;
}

/** Go's form of a duration in nanoseconds: `5s`, `1m30s`. */
export function goDuration(nanoseconds: number): string {
  const seconds = nanoseconds / 1e9;
  if (seconds !== 0 && seconds < 1) return seconds >= 1e-3 ? `${seconds * 1e3}ms` : `${nanoseconds}ns`;
  const [hours, minutes, rest] = [Math.trunc(seconds / 3600), Math.trunc((seconds % 3600) / 60), seconds % 60];
  return `${hours > 0 ? `${hours}h` : ""}${hours > 0 || minutes > 0 ? `${minutes}m` : ""}${rest}s`;
}
