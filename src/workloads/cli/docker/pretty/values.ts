import type { Labels } from "../../../../model/workload/index.ts";

/** Formats a title and a ` - name=value` line for each label, or nothing if there are no labels. */
export function formatLabelLines(labels: Labels | undefined, title = "Labels:"): readonly string[] {
  const lines = Object.entries(labels ?? {})
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, value]) => ` - ${name}${value === "" ? "" : `=${value}`}`);
  return lines.length === 0 ? [] : [title, ...lines];
}

/** Formats a line, or nothing if the value is empty. */
export function formatOptionalLine(title: string, value: string | undefined): readonly string[] {
  return value ? [`${title}${value}`] : [];
}

/** Formats a size in binary units with up to four significant digits, such as `1.944GiB`. */
export function formatBinaryBytes(bytes: number): string {
  const units = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];
  let [value, at] = [bytes, 0];
  while (value >= 1024 && at < units.length - 1) [value, at] = [value / 1024, at + 1];
  return `${Number(value.toPrecision(4))}${units[at]}`;
}

/** Formats a timestamp as Docker does, such as `2026-12-21 04:55:01.123 +0000 utc`. */
export function formatDockerTimestamp(json: string): string {
  return `${json.replace("T", " ").replace(/Z$/, "")} +0000 utc`;
}
