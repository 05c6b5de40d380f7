// To run one fault: npm run test:e2e -- site-faults --name "lossy link"
import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { cannotRun } from "../../support/missing.ts";
import { until } from "../../support/until.ts";
import { missingForEngine } from "./daemon.ts";
import { FAULTS, type Fault } from "./watched-site/faults.ts";
import { WatchedSite } from "./watched-site/site.ts";

const MISSING = missingForEngine();
const REPORT_TIMEOUT_MS = 60_000;

/** Waits until the receiver and `status` name a fault's subject, and returns what they said. */
async function expectReport(site: WatchedSite, fault: Fault, since: number): Promise<string> {
  const { machine, peer, repairCheck, subject = new RegExp(`^${machine.host.name}:`) } = fault;
  const others = site.lab.machines.filter((other) => other !== machine && other !== peer);
  const [observer = assert.fail("no healthy machine")] = others;
  const check = async (): Promise<string> => {
    await site.writeKey(observer);
    if (repairCheck && (await machine.run(repairCheck).catch(() => ""))) return "repaired";
    const alerts = site.listAlerts(since);
    const alert = alerts.find(({ Headline }) => subject.test(Headline));
    assert.ok(alert, `The receiver got: ${alerts.map(({ Headline }) => Headline)}`);
    const status = await observer.run("! kvorum status");
    const headlines: readonly string[] = status.match(/(?<=^(critical|warning) +)\S.*/gm) ?? [];
    assert.ok(
      headlines.some((line) => subject.test(line)),
      status,
    );
    const [problems = ""] = status.split("\nServers:");
    if (peer)
      for (const text of [problems, alert.Details.join()])
        assert.ok(text.includes(peer.host.name), text);
    for (const line of [...headlines, ...alerts.map(({ Headline }) => Headline)])
      assert.ok(!others.some(({ host }) => line.startsWith(`${host.name}:`)), `blamed ${line}`);
    return alert.Headline;
  };
  return until(`${subject} is reported`, check, REPORT_TIMEOUT_MS, 1_000).catch(async (error) => {
    console.error(await observer.run("kvorum status || true"), machine.readLogTail());
    throw error;
  });
}

describe("status and a receiver report within a minute, and then clear", {
  timeout: 1_150_000,
}, () => {
  let site: WatchedSite;

  before(async () => {
    if (MISSING) return;
    site = new WatchedSite();
    await site.start();
  });
  after(() => site?.[Symbol.asyncDispose]());

  for (const [title, create] of Object.entries(FAULTS))
    it(title, async (t) => {
      if (MISSING) return cannotRun(t, MISSING);
      const fault = create(await site.findRoles());
      const since = Date.now();
      await fault.machine.run(fault.inject);
      try {
        const report = await expectReport(site, fault, since);
        t.diagnostic(`After ${Math.round((Date.now() - since) / 1_000)} s: ${report}`);
      } finally {
        await fault.machine.run(fault.undo);
        // The process that started the engine stops when the engine does.
        fault.machine.host.signalEngine("SIGCONT");
        if (!fault.machine.isAgentRunning) await fault.machine.startAgent();
        await site.waitUntilHealthy();
      }
      assert.match(await site.first.run("kvorum status"), /^OK: no problems/);
    });
});
