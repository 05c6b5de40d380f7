import assert from "node:assert/strict";
import { it } from "node:test";
import { describeProblem } from "../../../src/model/index.ts";
import { cannotRun } from "../../support/missing.ts";
import { sleep, until } from "../../support/until.ts";
import type { Machine } from "../guides/machine.ts";
import { missingForEngine } from "./daemon.ts";
import { WatchedSite } from "./watched-site/site.ts";

const MISSING = missingForEngine();
const DURATION_MS = Number(process.env["MINUTES"] ?? 10) * 60_000;
const SAMPLE_INTERVAL_MS = 500;

/** Runs an operation until the site is healthy again, and lists the critical problems meanwhile. */
async function listCriticalDuring(
  site: WatchedSite,
  observer: Machine,
  operate: () => Promise<unknown>,
): Promise<readonly string[]> {
  const found = new Set<string>();
  let isRunning = true;
  const sample = async (): Promise<void> => {
    for (; isRunning; await sleep(SAMPLE_INTERVAL_MS))
      for (const problem of await site.listProblems(observer))
        for (const each of [problem, ...(problem.Effects ?? [])])
          if (each.Severity === "critical")
            found.add(`${describeProblem(each).headline} ${each.Message}`);
  };
  const operation = operate().then(() => site.waitUntilHealthy());
  await Promise.all([sample(), operation.finally(() => (isRunning = false))]);
  return [...found];
}

async function drainAndReturn(site: WatchedSite, node: string): Promise<void> {
  await site.first.run(`kvorum node update --availability drain ${node}`);
  const isDrained = async () =>
    (await site.listProblems()).some(({ Code }) => Code === "node-drained");
  await until(`${node} is drained`, isDrained, undefined, 1_000);
  await site.first.run(`kvorum node update --availability active ${node}`);
}

it("raises no critical problem during deployments, drains and rolling restarts", {
  timeout: 1_100_000,
}, async (t) => {
  if (MISSING) return cannotRun(t, MISSING);
  await using site = new WatchedSite();
  await site.start();
  const { first, lab } = site;
  // A busy machine can need more than the default 30 s to restart an agent.
  await first.run("kvorum swarm update --restart-grace 2m");
  const startedAt = Date.now();
  const critical: string[] = [];
  const watch = async (title: string, operate: () => Promise<unknown>, observer = first) => {
    const found = await listCriticalDuring(site, observer, operate);
    critical.push(...found.map((text) => `${title}: ${text}`));
  };
  let round = 0;
  while (Date.now() - startedAt < DURATION_MS) {
    round += 1;
    await watch("deployment", () => first.run(`VERSION=${round} kvorum compose up --wait`));
    // Draining node-3 would stop the database, which is a real outage.
    await watch("drain", () => drainAndReturn(site, `node-${1 + (round % 2)}`));
    for (const machine of lab.machines) {
      const restart = () => machine.run("sudo systemctl restart kvorum");
      await watch(
        `restart of ${machine.host.name}`,
        restart,
        lab.machines.find((other) => other !== machine),
      );
    }
    await watch("restart of web", () => first.run("kvorum service update --force shop_web"));
  }
  const visits = site.listVisits(startedAt);
  t.diagnostic(
    `${round} rounds; ${visits.filter((status) => status !== 200).length} of ${visits.length} visits failed`,
  );
  assert.deepEqual(critical, []);
  assert.deepEqual(
    site.listAlerts(startedAt).filter(({ Severity }) => Severity === "critical"),
    [],
  );
});
