import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import { check, ONCE, service, startAgent } from "./support.ts";

const folders: string[] = [];
async function folder(): Promise<string> {
  const made = await mkdtemp(join(tmpdir(), "kvorum-reports-"));
  folders.push(made);
  return made;
}
after(() => Promise.all(folders.map((each) => rm(each, { recursive: true }))));

const TTL = check({ ttlMs: 60_000 });

describe("a check after a restart of its agent", () => {
  it("is critical after a restart until it has been looked at; a report of a TTL check holds for the rest of its time", async () => {
    const place = await folder();
    const first = await startAgent({ folder: place });
    await first.agent.registerService(service("web", { checks: [TTL, check({ ttlMs: 10_000, status: "passing" })] }), ONCE);
    await first.agent.report("service:web:1", "warning", "hm");
    await first.agent[Symbol.asyncDispose]();

    await first.clock.pass(50_000);
    const { agent, clock } = await startAgent({ folder: place, clock: first.clock });
    const statuses = (): readonly string[] => agent.checks().map(({ status, output }) => `${status} ${output}`.trim());
    assert.deepEqual(statuses().toSorted(), ["critical", "warning hm"]);
    await clock.pass(9_999);
    assert.equal(agent.checks('Output == "hm"').length, 1);
    await clock.pass(1);
    assert.equal(agent.checks('Output == "hm"').length, 0);
  });

  it("has its last report, and for as long as that allowed, also when the agent died or the time of day was set", async () => {
    const place = await folder();
    const first = await startAgent({ folder: place });
    const { clock } = first;
    await first.agent.registerCheck({ ...TTL, id: "ttl", name: "ttl" });
    await first.agent.report("ttl", "passing", "first");
    await clock.pass(20_000);
    await first.agent.report("ttl", "passing", "second");

    const afterDeath = await startAgent({ folder: place, clock });
    const outputs = ({ agent }: typeof first): readonly string[] => agent.checks("Status == passing").map(({ output }) => output);
    await clock.pass(59_000);
    assert.deepEqual(outputs(afterDeath), ["first"]);
    await afterDeath.agent.report("ttl", "passing", "third");
    await clock.pass(10_000);
    await afterDeath.agent[Symbol.asyncDispose]();

    clock.wallShiftMs = -86_400_000;
    const afterStop = await startAgent({ folder: place, clock });
    assert.deepEqual(outputs(afterStop), ["third"]);
    await clock.pass(60_000);
    assert.deepEqual(outputs(afterStop), []);
  });

  it("goes on with its last report when it is of the configuration and the node (seen on Consul 1.8.7)", async () => {
    const folderOfBoth = await folder();
    const definitions = { services: [{ name: "db", check: { id: "db", ttl: "1m" } }], checks: [{ name: "disk", ttl: "1m" }] };
    const first = await startAgent({ folder: folderOfBoth, definitions });
    for (const id of ["disk", "db"]) await first.agent.report(id, "warning", "hm");
    await first.agent[Symbol.asyncDispose]();
    await first.clock.pass(50_000);
    const { agent, clock } = await startAgent({ folder: folderOfBoth, clock: first.clock, definitions });
    const statuses = () =>
      agent
        .checks()
        .map(({ checkId, status, output }) => `${checkId} ${status} ${output}`.trim())
        .sort();
    assert.deepEqual(statuses(), ["db critical", "disk warning hm"]);
    await clock.pass(10_000);
    assert.equal(agent.checks('CheckID == "disk"')[0]?.status, "critical");
  });
});
