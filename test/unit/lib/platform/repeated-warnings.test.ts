import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { type Clock, realClock } from "../../../../src/lib/platform/index.ts";
import { ProcessLogBroadcaster } from "../../../../src/lib/platform/logging/log.ts";

function createLog() {
  let now = 0;
  const log = new ProcessLogBroadcaster({ wall: realClock.wall, now: () => now } as Clock, "agent");
  const eachSecond = (seconds: number, act?: (second: number) => void): void => {
    for (let second = 0; second < seconds; second++, now += 1_000) act?.(second);
  };
  const list = () => log.listRepeatedWarnings().map(({ count, text }) => `${count} ${text}`);
  return { log, logger: log.logger, eachSecond, list };
}

describe("repeated warnings", () => {
  it("have their count and latest text, until they stop", () => {
    const { logger, eachSecond, list } = createLog();
    eachSecond(25, (second) => logger.warn("Failed", { error: `port ${second} is closed` }));
    assert.deepEqual(list(), ['25 agent: Failed: error="port 24 is closed"']);
    eachSecond(30);
    assert.deepEqual(list(), []);
  });

  it("exclude a burst, lines about different subjects, and lines that are no evidence", () => {
    const { logger, eachSecond, list } = createLog();
    eachSecond(60, (second) => {
      logger.warn("Check is now critical", { check: `web-${second}` });
      logger.warn("Stalled", {}, { isEvidence: false });
      logger.info("Synced");
      if (second > 45) logger.error("No leader");
    });
    assert.deepEqual(list(), []);
  });

  it("include a debug line that is evidence, which is logged as a warning once a minute", () => {
    const { log, logger, eachSecond, list } = createLog();
    const levels: string[] = [];
    log.listen("info", ({ level }) => levels.push(level));
    eachSecond(100, () => logger.debug("Refused", {}, { isEvidence: true }));
    assert.deepEqual([list(), levels], [["100 agent: Refused"], ["warn", "warn"]]);
  });

  it("stay bounded, and survive a flood of distinct lines", () => {
    const { logger, eachSecond, list } = createLog();
    eachSecond(25, () => {
      logger.warn("Lasting");
      for (let line = 0; line < 200; line++) logger.warn("Other", { id: `${line}` });
    });
    assert.equal(list()[0], "25 agent: Lasting");
    assert.ok(list().length <= 128);
  });
});
