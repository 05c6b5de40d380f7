import assert from "node:assert/strict";
import { randomInt } from "node:crypto";
import { describe, it } from "node:test";
import { checkGuarantees, formatCaseCounts } from "../../guarantees/check.ts";
import type { History } from "../../guarantees/history.ts";
import { Recorder } from "../../guarantees/workload/recorder.ts";
import { createFirstSession } from "../../guarantees/workload/sessions.ts";
import { Workload } from "../../guarantees/workload/workload.ts";
import { SimRandom } from "../../sim/engine/random.ts";
import { cannotRun } from "../../support/missing.ts";
import { findMissingNetworkRequirement } from "../../support/network.ts";
import type { ServerProcess } from "../../support/server-process.ts";
import { sleep, until } from "../../support/until.ts";
import { LockContender } from "./guarantees/lock-contender.ts";
import { toTargetAgent } from "./guarantees/real-agent.ts";
import { QUOTA_BYTES, Site } from "./guarantees/site.ts";

const PACE_MS = 100;
const PAUSE_MS = 1_500;
const INTERRUPTION_MS = 2_000;
/** Allows for a loaded machine. The simulation checks a tight limit. */
const WAKE_WITHIN_MS = 10_000;

describe("three servers and two clients with ACLs and a nearly full quota", () => {
  it("keep the guarantees through kills, pauses and partitions", {
    timeout: 600_000,
  }, async (t) => {
    const missing = findMissingNetworkRequirement();
    if (missing !== undefined) return cannotRun(t, missing);
    const seed = randomInt(2 ** 31);
    t.diagnostic(`seed of the clients: ${seed}`);
    await using site = new Site();
    const recorder = createRecorder(site, seed);
    const { history } = recorder;
    const workload = new Workload(recorder);
    await site.startServers();
    await Promise.all(site.clients.map((client) => startClient(recorder, client)));
    await workload.setUp();

    const faultsEnded = new AbortController();
    const [calmUntilMs] = await Promise.all([
      injectFaults(site, history).finally(() => faultsEnded.abort()),
      workload.run(faultsEnded.signal),
    ]);
    const calmAgainMs = performance.now();
    await workload.finish(WAKE_WITHIN_MS);

    const results = checkGuarantees(history, {
      restores: [],
      calm: [
        { fromMs: 0, toMs: calmUntilMs },
        { fromMs: calmAgainMs, toMs: Number.POSITIVE_INFINITY },
      ],
      wakeWithinMs: WAKE_WITHIN_MS,
    });
    t.diagnostic(`${history.calls.length} requests; cases: ${formatCaseCounts(results)}`);
    const problems = results.flatMap(({ rule, cases, violations }) => {
      if (cases === 0) return `${rule} was never exercised`;
      return violations.slice(0, 3).map((violation) => `${rule}: ${violation}`);
    });
    assert.equal(problems.length, 0, problems.join("\n"));
  });
});

function createRecorder(site: Site, seed: number): Recorder {
  return new Recorder({
    agents: site.agents.map(toTargetAgent),
    random: new SimRandom(seed),
    quotaBytes: QUOTA_BYTES,
    paceMs: PACE_MS,
    getManagementToken: () => site.token,
    now: () => performance.now(),
    sleep,
  });
}

async function startClient(recorder: Recorder, client: ServerProcess): Promise<void> {
  client.start();
  await client.waitForHttp();
  await createFirstSession(recorder, toTargetAgent(client));
}

/** Injects all faults while two hosts contend for a lock. Returns the time of the first fault. */
async function injectFaults(site: Site, history: History): Promise<number> {
  const [first, second] = site.clients;
  assert(first !== undefined && second !== undefined);
  await using holder = new LockContender(first);
  await until("the first command runs", () => holder.listCommands().length > 0);
  await holder.interrupt("outage", INTERRUPTION_MS, history);
  await holder.interrupt("rate-limit", INTERRUPTION_MS, history);
  await until("the store was full", () => history.nonGrowingCalls.some(({ wasFull }) => wasFull));
  await waitForWrites(history);
  await using rival = new LockContender(second);
  const calmUntilMs = performance.now();

  // The lock's holder loses all contact, and the leader keeps only the other client.
  const leader = await site.waitForLeader();
  site.cut(first, site.agents);
  site.cut(leader, site.servers);
  for (const server of site.servers) {
    await waitForWrites(history);
    await pause(server);
  }
  await until("the lock passes on", () => rival.listCommands().length > 0);
  await waitForWrites(history);
  site.network.heal();

  await killAndRestart([await site.waitForLeader(), second], history);
  await pause(await site.waitForLeader());
  await waitForWrites(history);
  await site.waitForLeader();
  for (const { name, api } of site.agents)
    await until(`${name} reaches the leader`, () => api.get("group1/key1"));
  history.commands.push(...holder.listCommands(), ...rival.listCommands());
  return calmUntilMs;
}

async function pause(agent: ServerProcess): Promise<void> {
  agent.freeze();
  await sleep(PAUSE_MS);
  agent.thaw();
}

async function killAndRestart(agents: readonly ServerProcess[], history: History): Promise<void> {
  await Promise.all(agents.map((agent) => agent.kill()));
  await waitForWrites(history);
  for (const agent of agents) agent.start();
}

/** Waits until the cluster has acknowledged 20 more writes. */
async function waitForWrites({ writes }: History): Promise<void> {
  const before = writes.length;
  const countNew = (): number => writes.slice(before).filter((w) => w.outcome === "ok").length;
  await until("the cluster accepts writes", () => countNew() >= 20);
}
