import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { ServiceLogRecord } from "../../../src/model/workload/index.ts";
import { appendRecords, EMPTY_LOG, splitLine } from "../../../src/ui/logs/lines.ts";

function buildRecord(text: string, at = 0): ServiceLogRecord {
  return { kind: "line", taskId: "a", stream: "stdout", at, text };
}

/** Returns the spans of a line as `text|classes`, with matches in brackets. */
function split(text: string, search = ""): readonly string[] {
  return appendRecords(EMPTY_LOG, [buildRecord(text)], 1)
    .lines.flatMap((line) => splitLine(line, search))
    .map((span) => (span.isMatch ? `[${span.text}]` : `${span.text}|${span.classes}`));
}

describe("the log view", () => {
  it("merges lines by time, and drops the oldest ones", () => {
    const first = appendRecords(EMPTY_LOG, [buildRecord("b", 2), buildRecord("d", 4)], 3);
    const { lines, isTruncated } = appendRecords(
      first,
      [buildRecord("a", 1), buildRecord("c", 3)],
      3,
    );
    assert.deepEqual([first.isTruncated, isTruncated], [false, true]);
    assert.equal(lines.map(({ text }) => text).join(""), "bcd");
  });

  it("lists a missing node once", () => {
    const missing = { kind: "missing", nodes: [{ id: "x", name: "n2" }] } as const;
    assert.deepEqual(appendRecords(EMPTY_LOG, [missing, missing], 1).missingNodes, ["n2"]);
  });

  it("withdraws the notices about a node that responds again", () => {
    const node = { id: "x", name: "n2" };
    const records: ServiceLogRecord[] = [
      { kind: "missing", nodes: [node] },
      { kind: "fault", taskId: "a", fault: "node n2 is not available" },
      { kind: "missing", nodes: [], recovered: { ...node, taskId: "a" } },
    ];
    assert.deepEqual(appendRecords(EMPTY_LOG, records, 1), EMPTY_LOG);
  });

  it("maps basic, indexed and true colors to the colors of the theme", () => {
    assert.deepEqual(split("\x1b[1;31mERROR\x1b[0m x"), ["ERROR|ansi-bold ansi-red", " x|"]);
    assert.deepEqual(split("\x1b[35ma\x1b[38;5;46mb\x1b[38;2;20;40;250mc\x1b[37md"), [
      "a|ansi-magenta",
      "b|ansi-green",
      "c|ansi-blue",
      "d|",
    ]);
  });

  it("drops other escape sequences, and keeps markup as text", () => {
    assert.deepEqual(split("\x1b]0;title\x07\x1b[2K<b>&</b>\r"), ["<b>&</b>|"]);
  });

  it("marks a literal search in any case, across a change of color", () => {
    assert.deepEqual(split("a \x1b[31mE(\x1b[0m1) e(1", "e(1"), [
      "a |",
      "[E(]",
      "[1]",
      ") |",
      "[e(1]",
    ]);
  });
});
