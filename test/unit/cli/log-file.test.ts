import assert from "node:assert/strict";
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import { LogFile } from "../../../src/cli/log-file.ts";
import { removeFolder, scratchFolder } from "../../support/processes.ts";
import { until } from "../../support/until.ts";

const NEVER = { bytes: 0, ms: 0, maxFiles: 0 };

describe("LogFile", () => {
  const folder = scratchFolder("log-file");
  after(() => removeFolder(folder));

  it("goes on when the disk takes lines again, with those that came meanwhile, and reports one fault", async () => {
    const faults: unknown[] = [];
    const path = join(folder, "gone", "agent.log");
    const log = new LogFile(path, { onFault: (error) => faults.push(error), rotation: NEVER });
    log.write("during\n");
    await until("the fault is reported", () => faults.length > 0);
    log.write("meanwhile\n");
    mkdirSync(join(folder, "gone"));
    log.write("after\n");
    await log.close();

    assert.equal(readFileSync(path, "utf8"), "during\nmeanwhile\nafter\n");
    assert.equal(faults.length, 1);
  });

  it("drops the oldest lines beyond a megabyte, and says so", async () => {
    const path = join(folder, "full", "agent.log");
    const log = new LogFile(path, { onFault: () => undefined, rotation: NEVER });
    for (let line = 0; line < 3; line++) log.write(`${line} ${"x".repeat(600 * 1024)}\n`);
    mkdirSync(join(folder, "full"));
    await log.close();

    assert.match(readFileSync(path, "utf8"), /^\(2 lines of the log were dropped here[^\n]*\n2 x+\n$/);
  });

  it("begins a new file when one is large enough, and keeps as many old ones as it may", async () => {
    mkdirSync(join(folder, "rotated"));
    const path = join(folder, "rotated", "agent.log");
    writeFileSync(join(folder, "rotated", "agent-notes.log"), "not ours");
    // Each of these is another life of the agent: it goes on with the file that is there.
    for (const line of ["1", "2", "3", "4"]) {
      const log = new LogFile(path, { onFault: assert.ifError, rotation: { bytes: 2, ms: 0, maxFiles: 2 } });
      log.write(`${line}\n`);
      await log.close();
    }
    const old = readdirSync(join(folder, "rotated")).filter((name) => /^agent-\d{19}\.log$/.test(name));
    assert.deepEqual(
      old.sort().map((name) => readFileSync(join(folder, "rotated", name), "utf8")),
      ["2\n", "3\n"],
    );
    assert.equal(readFileSync(path, "utf8"), "4\n");
    assert.equal(readFileSync(join(folder, "rotated", "agent-notes.log"), "utf8"), "not ours");
  });
});
