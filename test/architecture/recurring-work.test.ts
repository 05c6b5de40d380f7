import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { listProjectFiles, readProjectFile } from "./files.ts";
import { findUnsupervisedWork } from "./recurring-work.ts";

const EXEMPTIONS_PATH = "test/architecture/unsupervised.txt";
/** The modules that run in an agent, except the protocols and the library's client. */
const AGENT_SOURCES =
  /^src\/(server|agent|cluster\/storage|daemon|workloads\/(orchestrator|agent(?!\/archive)|daemon))\/.*\.ts$/;

describe("recurring work", () => {
  it("runs as a supervised job, unless it is exempt for a stated reason [slow]", () => {
    const found = listProjectFiles()
      .filter((path) => AGENT_SOURCES.test(path))
      .flatMap((path) =>
        findUnsupervisedWork(readProjectFile(path)).map((name) => `${path} ${name}`),
      );
    const exempt = readProjectFile(EXEMPTIONS_PATH)
      .split("\n")
      .filter((line) => line.startsWith("src/"));
    const unlisted = found.filter((line) => !exempt.includes(line));
    assert.ok(
      unlisted.length === 0,
      `Use platform.jobs here, or give the reason in ${EXEMPTIONS_PATH}:\n${unlisted.join("\n")}`,
    );
    const obsolete = exempt.filter((line) => !found.includes(line));
    assert.deepEqual(obsolete, []);
  });

  it("is detected in loops and timers unless they run a job", () => {
    for (const body of [
      "while (!signal.aborted) await WORK;",
      "for (;;) { await WORK; await sleep(1); }",
      "WORK; clock.after(1, poll);",
      "const again = () => WORK.then(poll); clock.after(1, () => again());",
    ]) {
      const check = (work: string) =>
        findUnsupervisedWork(`async function poll() { ${body.replace("WORK", work)} }`);
      assert.deepEqual([check("sync()"), check("job.run(sync)")], [["poll"], []], body);
    }
  });

  it("is detected in a RecurringTask without a job, but not in a single timer", () => {
    const check = (body: string) => findUnsupervisedWork(`function start() { ${body} }`);
    assert.deepEqual(check("new RecurringTask({ clock, run });"), ["start"]);
    assert.deepEqual(check("new RecurringTask({ clock, job, run });"), []);
    assert.deepEqual(check("clock.after(1, () => socket.start());"), []);
  });
});
