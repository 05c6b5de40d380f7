import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { listProjectFiles, readProjectFile } from "./files.ts";
import { findLoggedFailures, findUnsupervisedWork } from "./recurring-work.ts";

const EXEMPTIONS_PATH = "test/architecture/unsupervised.txt";
const STORE_SOURCES = /^src\/(lib|cluster|server|agent|api(?!\/client|\/mirror)|daemon)\/.*\.ts$/;
const WORKLOAD_SOURCES = /^src\/workloads\/(orchestrator|agent(?!\/archive)|daemon)\/.*\.ts$/;

/** Returns the functions of a file that must run a job or be exempt. */
function findCandidates(path: string): readonly string[] {
  if (WORKLOAD_SOURCES.test(path)) return findUnsupervisedWork(readProjectFile(path));
  if (!STORE_SOURCES.test(path)) return [];
  const source = readProjectFile(path);
  return [...findUnsupervisedWork(source), ...findLoggedFailures(source)];
}

describe("recurring work", () => {
  it("runs as a supervised job, unless it is exempt for a stated reason [slow]", () => {
    const found = listProjectFiles().flatMap((path) =>
      findCandidates(path).map((name) => `${path} ${name}`),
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

  it("is detected where a caught error is only logged", () => {
    for (const body of [
      "try { await WORK; } catch (error) { log.error('Failed', { error }); }",
      "WORK.catch((error) => log.warn('Failed', { error }));",
      "runInBackground(WORK, (error) => log.warn('Failed', { error }));",
    ]) {
      const check = (work: string) =>
        findLoggedFailures(`async function save() { ${body.replace("WORK", work)} }`);
      assert.deepEqual([check("write()"), check("job.run(write)")], [["save"], []], body);
    }
  });

  it("is detected in a RecurringTask without a job, but not in a single timer", () => {
    const check = (body: string) => findUnsupervisedWork(`function start() { ${body} }`);
    assert.deepEqual(check("new RecurringTask({ clock, run });"), ["start"]);
    assert.deepEqual(check("new RecurringTask({ clock, job, run });"), []);
    assert.deepEqual(check("clock.after(1, () => socket.start());"), []);
  });
});
