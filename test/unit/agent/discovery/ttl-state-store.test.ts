import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import { check, KEEP_EXISTING_CHECKS, service, startAgent } from "./support.ts";

const directories: string[] = [];
async function createTempDir(): Promise<string> {
  const created = await mkdtemp(join(tmpdir(), "kvorum-reports-"));
  directories.push(created);
  return created;
}
after(() => Promise.all(directories.map((each) => rm(each, { recursive: true }))));

const TTL = check({ ttlMs: 60_000 });

describe("checks after an agent restart", () => {
  it("restores a TTL check's last status until the TTL expires, and marks checks without an update as critical", async () => {
    const dataDir = await createTempDir();
    const first = await startAgent({ directory: dataDir });
    await first.agent.registerService(
      service("web", { checks: [TTL, check({ ttlMs: 10_000, status: "passing" })] }),
      KEEP_EXISTING_CHECKS,
    );
    await first.agent.report("service:web:1", "warning", "hm");
    await first.agent[Symbol.asyncDispose]();

    await first.clock.pass(50_000);
    const { agent, clock } = await startAgent({ directory: dataDir, clock: first.clock });
    const statuses = (): readonly string[] =>
      agent.checks().map(({ status, output }) => `${status} ${output}`.trim());
    assert.deepEqual(statuses().toSorted(), ["critical", "warning hm"]);
    await clock.pass(9_999);
    assert.equal(agent.checks('Output == "hm"').length, 1);
    await clock.pass(1);
    assert.equal(agent.checks('Output == "hm"').length, 0);
  });

  it("restores the last TTL update after a crash or a wall clock change", async () => {
    const dataDir = await createTempDir();
    const first = await startAgent({ directory: dataDir });
    const { clock } = first;
    await first.agent.registerCheck({ ...TTL, id: "ttl", name: "ttl" });
    await first.agent.report("ttl", "passing", "first");
    await clock.pass(20_000);
    await first.agent.report("ttl", "passing", "second");

    const afterCrash = await startAgent({ directory: dataDir, clock });
    const outputs = ({ agent }: typeof first): readonly string[] =>
      agent.checks("Status == passing").map(({ output }) => output);
    await clock.pass(59_000);
    assert.deepEqual(outputs(afterCrash), ["first"]);
    await afterCrash.agent.report("ttl", "passing", "third");
    await clock.pass(10_000);
    await afterCrash.agent[Symbol.asyncDispose]();

    clock.wallShiftMs = -86_400_000;
    const afterStop = await startAgent({ directory: dataDir, clock });
    assert.deepEqual(outputs(afterStop), ["third"]);
    await clock.pass(60_000);
    assert.deepEqual(outputs(afterStop), []);
  });

  it("restores the last update of a configured node check or service check", async () => {
    const sharedDir = await createTempDir();
    const definitions = {
      services: [{ name: "db", check: { id: "db", ttl: "1m" } }],
      checks: [{ name: "disk", ttl: "1m" }],
    };
    const first = await startAgent({ directory: sharedDir, definitions });
    for (const id of ["disk", "db"]) await first.agent.report(id, "warning", "hm");
    await first.agent[Symbol.asyncDispose]();
    await first.clock.pass(50_000);
    const { agent, clock } = await startAgent({
      directory: sharedDir,
      clock: first.clock,
      definitions,
    });
    const statuses = () =>
      agent
        .checks()
        .map(({ checkId, status, output }) => `${checkId} ${status} ${output}`.trim())
        .sort();
    assert.deepEqual(statuses(), ["db warning hm", "disk warning hm"]);
    await clock.pass(10_000);
    assert.equal(agent.checks('CheckID == "disk"')[0]?.status, "critical");
  });
});
