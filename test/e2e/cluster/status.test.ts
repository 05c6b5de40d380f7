import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { after, before, describe, it } from "node:test";
import { until } from "../../support/until.ts";
import { findFile } from "../../unit/cluster/storage/file-damage.ts";
import { RemedySite, waitForStatus } from "./remedy-site.ts";

const site = await RemedySite.create();

async function readMetrics(machines: readonly { address: string }[]): Promise<string> {
  const pages = machines.map(async ({ address }) =>
    (await fetch(`http://${address}:8500/v1/agent/metrics?format=prometheus`)).text(),
  );
  return (await Promise.all(pages)).join("\n");
}

describe("the status of another server", { timeout: 300_000 }, () => {
  const [observer, faulty, third] = site.machines;
  before(() => site.form(3));
  after(() => site[Symbol.asyncDispose]());

  it("shows a failed reload, also as a metric, until a reload succeeds", async () => {
    const { settings } = faulty;
    await assert.rejects(faulty.reload({ ...settings, log_level: "loud" }));
    await waitForStatus(observer, /^WARNING: 1 problem.*s2: Reload failed/s);
    await until("the leader exports the problem", async () => {
      const text = await readMetrics(site.machines);
      assert.match(text, /^consul_store_problems\{code="reload-failed"\} 1$/m);
      assert.match(text, /^consul_problems\{severity="warning"\} 1$/m);
      return true;
    });
    await faulty.reload(settings);
    await waitForStatus(observer, /^OK/);
  });

  it("shows that it has no file descriptors left", async () => {
    const setLimit = (limit: number) =>
      execFileSync("prlimit", [`--pid=${faulty.program.pid}`, `--nofile=${limit}:`]);
    setLimit(16);
    await waitForStatus(observer, /critical +s2: Connections refused.*1 degraded/s);
    assert.match(faulty.program.log(), /degraded.*descriptors/);
    setLimit(1_024);
    await waitForStatus(observer, /^OK/);
  });

  it("shows its damaged data while there is no leader", async () => {
    await site.write(faulty, 5);
    await third.kill();
    // This write needs the server, which therefore has all earlier ones on its disk.
    await site.write(faulty, 1);
    await until("the dead server is in both series", async () => {
      const text = await readMetrics([observer, faulty]);
      return ["node-down", "server-unhealthy"].every((code) => text.includes(`{code="${code}"} 1`));
    });
    await faulty.kill();
    const path = findFile(faulty.dataDir, /raft\/log\/\d+\.log$/);
    writeFileSync(path, readFileSync(path).fill("!", 200, 216));
    await faulty.start();
    for (const server of [observer, faulty]) {
      await waitForStatus(server, /No leader.*s2: Damaged data/s);
      await waitForStatus(server, /^s1 +(voter|unknown) .* \d+ +Running\ns2 .* Damaged data$/m);
    }
    const { err } = await faulty.try(["kv", "get", "data/0"]);
    assert.match(err, /No cluster leader.*damaged.*kvorum recover/);
  });

  it("shows its repair on every server once there is a leader", async () => {
    await third.start();
    for (const server of site.machines) await waitForStatus(server, /warning +s2: Damaged data/);
    await observer.try(["operator", "verify"]);
    await waitForStatus(observer, /^OK/);
  });
});
