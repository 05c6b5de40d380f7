// Collects log records, and converts escape sequences to styles. It does not use the DOM.
import Anser from "anser";
import type { ServiceLogRecord } from "../../model/workload/index.ts";

export interface LogLine {
  readonly taskId: string;
  /** In Unix milliseconds. */
  readonly at: number;
  readonly isStderr: boolean;
  /** The line as the task wrote it. */
  readonly raw: string;
  /** The line without escape sequences. */
  readonly text: string;
}

export interface Log {
  /** The lines of all tasks, oldest first. */
  readonly lines: readonly LogLine[];
  /** Whether older lines were dropped to stay within the limit. */
  readonly isTruncated: boolean;
  /** The names of the nodes that did not respond. */
  readonly missingNodes: readonly string[];
  /** Why a task's log is incomplete, by task ID. */
  readonly faults: Readonly<Record<string, string>>;
}

export const EMPTY_LOG: Log = { lines: [], isTruncated: false, missingNodes: [], faults: {} };

/** Merges records into a log by time, and keeps the last `maxLines` lines. */
export function appendRecords(
  log: Log,
  records: readonly ServiceLogRecord[],
  maxLines: number,
): Log {
  const lines = [...log.lines];
  const missingNodes = new Set(log.missingNodes);
  const faults = { ...log.faults };
  for (const record of records) {
    switch (record.kind) {
      case "line":
        lines.push(toLine(record));
        break;
      case "fault":
        faults[record.taskId] = record.fault;
        break;
      case "missing":
        for (const { id, name } of record.nodes) missingNodes.add(name || id);
        if (record.recovered === undefined) break;
        missingNodes.delete(record.recovered.name || record.recovered.id);
        delete faults[record.recovered.taskId];
    }
  }
  lines.sort((a, b) => a.at - b.at);
  const isTruncated = log.isTruncated || lines.length > maxLines;
  return { lines: lines.slice(-maxLines), isTruncated, missingNodes: [...missingNodes], faults };
}

function toLine({ taskId, at, stream, text: raw }: ServiceLogRecord & { kind: "line" }): LogLine {
  const texts = splitByStyle(raw).map(({ text }) => text);
  return { taskId, at, isStderr: stream === "stderr", raw, text: texts.join("") };
}

export interface StyledSpan {
  readonly text: string;
  /** CSS classes of logs.css, separated by spaces. */
  readonly classes: string;
  readonly isMatch?: boolean;
}

/** Matches a window title or hyperlink sequence, and the selection of a character set. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: escape sequences consist of them
const NON_STYLE_SEQUENCES = /\x1b\][^\x07\x1b]*(?:\x07|\x1b\\)|\x1b[()][\w]|\r$/g;

/** Splits a line at its ANSI style sequences, and drops all other escape sequences. */
function splitByStyle(raw: string): readonly StyledSpan[] {
  const line = raw.replace(NON_STYLE_SEQUENCES, "");
  if (!line.includes("\x1b")) return [{ text: line, classes: "" }];
  return Anser.ansiToJson(line, { remove_empty: true }).map(({ content, fg, bg, decorations }) => {
    const color = findHue(bg) ?? findHue(fg);
    const styles = [...decorations, ...(color === undefined ? [] : [color])];
    return { text: content, classes: styles.map((style) => `ansi-${style}`).join(" ") };
  });
}

const HUES = ["red", "yellow", "green", "cyan", "blue", "magenta"] as const;
/** A color whose channels differ by less than this is a shade of gray. */
const MIN_CHROMA = 40;

/**
 * Returns the named hue nearest to a color such as `187, 0, 0`, or `undefined` for gray. Programs
 * choose colors for a black terminal, so the page substitutes ones that are legible in its theme.
 */
function findHue(color: string | null): string | undefined {
  const [red = 0, green = 0, blue = 0] = (color ?? "").split(",").map(Number);
  if (Math.max(red, green, blue) - Math.min(red, green, blue) < MIN_CHROMA) return undefined;
  const angle = Math.atan2(Math.sqrt(3) * (green - blue), 2 * red - green - blue);
  return HUES.at(Math.round(angle / (Math.PI / 3)));
}

/** Returns a pattern that finds a literal text in any case. */
export function createSearchPattern(search: string): RegExp {
  return new RegExp(search.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&"), "gi");
}

/** Splits a line at changes of style, and at the edges of each occurrence of `search`. */
export function splitLine({ raw, text }: LogLine, search: string): readonly StyledSpan[] {
  const spans = splitByStyle(raw);
  if (search === "") return spans;
  const edges = [...text.matchAll(createSearchPattern(search))].flatMap((match) => [
    match.index,
    match.index + match[0].length,
  ]);
  const parts: StyledSpan[] = [];
  let [start, passedEdges] = [0, 0];
  for (const { text: spanText, classes } of spans) {
    const spanEnd = start + spanText.length;
    while (start < spanEnd) {
      while ((edges[passedEdges] ?? Infinity) <= start) passedEdges += 1;
      const end = Math.min(spanEnd, edges[passedEdges] ?? Infinity);
      parts.push({ text: text.slice(start, end), classes, isMatch: passedEdges % 2 === 1 });
      start = end;
    }
  }
  return parts;
}
