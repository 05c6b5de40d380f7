import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { parseLogLines } from "../../../src/ui/pages/service/log-lines.ts";
import { summarizeUsageSeries } from "../../../src/ui/usage/history.ts";

describe("the summary of a chart", () => {
  it("uses the latest sample, even if it is zero or slightly late", () => {
    assert.deepEqual(summarizeUsageSeries([3, 0, null], 5), { latest: 0, peak: 3 });
  });

  it("has no current value once samples have stopped", () => {
    const column = [2, ...Array.from({ length: 5 }, () => null)];
    assert.deepEqual(summarizeUsageSeries(column, 5), { latest: undefined, peak: 2 });
    assert.deepEqual(summarizeUsageSeries([], 30), { latest: undefined, peak: undefined });
  });
});

describe("log lines", () => {
  const encodeFrame = (stream: number, text: string): Buffer =>
    Buffer.concat([
      Buffer.from([stream, 0, 0, 0, 0, 0, 0, Buffer.byteLength(text)]),
      Buffer.from(text),
    ]);
  const buildLine = (second: number, task: string, text: string): string =>
    `2026-01-01T00:00:0${second}.000000000Z com.docker.swarm.node.id=n,com.docker.swarm.task.id=${task} ${text}\n`;

  it("are sorted by time across tasks, with the agent's warnings last", () => {
    const stream = Buffer.concat([
      encodeFrame(1, buildLine(2, "a", "  später")),
      encodeFrame(3, "node n2 is not available"),
    ]);
    const lines = parseLogLines(Buffer.concat([encodeFrame(2, buildLine(3, "b", "last")), stream]));
    assert.deepEqual(
      lines.map(({ taskId, text }) => [taskId, text]),
      [
        ["a", "  später"],
        ["b", "last"],
        ["", "node n2 is not available"],
      ],
    );
  });

  it("are read from a terminal's unframed output", () => {
    assert.equal(parseLogLines(Buffer.from(buildLine(1, "a", "ready\r")))[0]?.text, "ready");
  });
});
