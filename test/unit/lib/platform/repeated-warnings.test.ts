import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { SlowWriteLog } from "../../../../src/cluster/raft/slow-write-log.ts";
import { type Clock, realClock, SaturationLog } from "../../../../src/lib/platform/index.ts";
import { ProcessLogBroadcaster } from "../../../../src/lib/platform/logging/log.ts";

function createLog() {
  let now = 0;
  const log = new ProcessLogBroadcaster({ wall: realClock.wall, now: () => now } as Clock, "agent");
  const eachSecond = (seconds: number, act?: (second: number) => void): void => {
    for (let second = 0; second < seconds; second++, now += 1_000) act?.(second);
  };
  const list = () => log.listRepeatedWarnings().map(({ count, text }) => `${count} ${text}`);
  return { clock: { now: () => now } as Clock, log, logger: log.logger, eachSecond, list };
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

  it("include a slow retry at its second failure, and ignore the fields beside a subject", () => {
    const { logger, eachSecond, list } = createLog();
    const options = { isEvidence: true, subject: "web", minRepeats: 2 } as const;
    eachSecond(
      45,
      (second) => second % 40 === 0 && logger.warn("Failed", { second: `${second}` }, options),
    );
    assert.deepEqual(list(), ["2 agent: Failed: second=40"]);
  });

  it("merge the connections of one caller, and show only the origin of a URL", () => {
    const { logger, eachSecond, list } = createLog();
    const output = "HTTP GET http://web/health?key=secret: 500";
    eachSecond(21, (port) => logger.warn("Failed", { from: `10.0.0.1:${port}`, output }));
    assert.deepEqual(list(), [
      '21 agent: Failed: from=10.0.0.1:20 output="HTTP GET http://web: 500"',
    ]);
  });

  it("have no secret in any field, and neither has the log", () => {
    const { log, logger, eachSecond } = createLog();
    const lines: unknown[] = [];
    log.listen("debug", (line) => lines.push(line));
    const fields = {
      lacks: 'key "app/x&token=SECRET": write',
      error: new Error('Post "https://user:SECRET@hooks.test:8443/T0/SECRET?a=SECRET": EOF'),
    };
    const options = { isEvidence: true, subject: "app/x?token=SECRET" };
    eachSecond(25, () => logger.debug("Failed at http://[::1]/SECRET.", fields, options));
    const warnings = log.listRepeatedWarnings();
    assert.doesNotMatch(JSON.stringify([lines, warnings]), /SECRET/);
    assert.equal(
      warnings[0]?.text,
      'agent: Failed at http://[::1].: lacks="key \\"app/x&token=<hidden>\\": write" error="Post \\"https://hooks.test:8443\\": EOF"',
    );
  });

  it("include the main caller of an agent that is saturated, but not a high rate alone", () => {
    const { clock, logger, eachSecond, list } = createLog();
    let idleMs = 0;
    const saturation = new SaturationLog(logger, { now: clock.now, idleMs: () => idleMs });
    const send = (perSecond: number, busyMs: number) => () => {
      idleMs += 1_000 - busyMs;
      for (let sent = 0; sent < perSecond; sent++)
        if (saturation.count()) saturation.sample(sent % 4 === 0 ? "quiet" : "loud", "GET /a");
    };
    eachSecond(60, send(1_000, 300));
    assert.deepEqual(list(), []);
    eachSecond(60, send(50, 950));
    assert.deepEqual(list(), []);
    eachSecond(45, send(1_000, 950));
    assert.match(list().join(), /per_second=\d{3,4} mostly_from=loud mostly_for="GET \/a"/);
    eachSecond(60, send(1_000, 300));
    assert.deepEqual(list(), []);
  });

  it("include a slow disk, but neither single slow writes nor pauses of the process", () => {
    const { clock, logger, eachSecond, list } = createLog();
    const writes = new SlowWriteLog(logger, clock);
    eachSecond(60, (second) => writes.recordWrite(second % 3 === 0 ? 900 : 5));
    assert.deepEqual(list(), []);
    eachSecond(60, () => {
      writes.recordPause(300);
      writes.recordWrite(305);
    });
    assert.deepEqual(list(), []);
    eachSecond(40, () => writes.recordWrite(150));
    assert.match(list().join(), /disk is slow.*average_sync_ms=150/);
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
