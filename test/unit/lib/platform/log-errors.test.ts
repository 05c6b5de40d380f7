import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { realClock } from "../../../../src/lib/platform/index.ts";
import { ProcessLogBroadcaster } from "../../../../src/lib/platform/logging/log.ts";

describe("the field `error` of a log line", () => {
  it("has only the message of a thrown value, and keeps its position", () => {
    const log = new ProcessLogBroadcaster(realClock, "agent");
    const lines: string[] = [];
    using _listener = log.listen("warn", ({ fields }) => lines.push(JSON.stringify(fields)));
    const thrown = Object.assign(new Error("refused"), { token: "secret" });
    for (const error of [thrown, "text", undefined]) log.logger.warn("Failed", { error, n: 1 });
    assert.deepEqual(lines, ['{"error":"refused","n":1}', '{"error":"text","n":1}', '{"n":1}']);
  });
});
