import assert from "node:assert/strict";
import { randomBytes, randomUUID } from "node:crypto";
import { it } from "node:test";
import { LATEST_DATA_FORMAT_VERSION } from "../../../src/cluster/storage/format.ts";
import { UPGRADE_HOLD_KEY } from "../../../src/model/index.ts";
import { getVoterIds } from "../../support/cluster.ts";
import { OLDEST_PEER_BUILD, PREVIOUS_BUILD } from "../../support/old-builds.ts";
import { PROGRAM } from "../../support/programs.ts";
import type { ServerProcess } from "../../support/server-process.ts";
import { sleep, until } from "../../support/until.ts";
import { runUpgrade, type Scenario } from "./mixed-versions.ts";
import { defineRolloutUpgradeTest } from "./rollout-upgrade.ts";
import { cli, readFormat, transferLeadership, waitUntilHealthy } from "./upgrade-support.ts";

/** On a new machine, a test also builds the earlier release. */
const OPTIONS = { timeout: 540_000 };
const PREVIOUS_FORMAT = LATEST_DATA_FORMAT_VERSION - 1;
const UPGRADE_REQUIRED = /runs an older version of Kvorum/;
const KEY = "group1/key1";

/** Writes through each of the servers until `step` ends. Every write must succeed without a retry. */
async function writeDuring(servers: readonly ServerProcess[], step: Promise<void>): Promise<void> {
  let hasEnded = false;
  const write = async (): Promise<void> => {
    while (!hasEnded) {
      for (const { api, name } of servers) {
        const value = randomUUID();
        const { status, body } = await api.request("PUT", `/v1/kv/${KEY}`, {
          body: value,
          timeoutMs: 60_000,
        });
        assert.equal(`${status} ${body}`.trim(), "200 true", `${name} responded ${status} ${body}`);
        assert.equal(await api.get(KEY), value);
      }
      await sleep(20);
    }
  };
  // Wait for both, so that a failed write leaves no server starting in the background.
  const results = await Promise.allSettled([step.finally(() => (hasEnded = true)), write()]);
  for (const result of results) if (result.status === "rejected") throw result.reason;
}

async function upgradeOneServer(scenario: Scenario): Promise<void> {
  const { cluster, old } = scenario;
  const [upgraded, second, third] = [scenario.server(0), scenario.server(1), scenario.server(2)];

  // Test an old leader sending a snapshot to a new follower.
  await transferLeadership(cluster, third);
  await scenario.restartBySnapshot(upgraded, PROGRAM);
  await scenario.checkClients();
  await scenario.checkCli(PROGRAM, second);

  // Test a new leader sending a snapshot to an old follower.
  await transferLeadership(cluster, upgraded);
  await scenario.checkClients();
  await cli(PROGRAM, upgraded, "network", "create", "--driver=overlay", "mixed");
  await scenario.restartBySnapshot(second, old);
  await scenario.checkCli(old, upgraded);
  assert.equal(cluster.running.length, 3);
  assert.deepEqual(cluster.servers.map(readFormat), Array(3).fill(PREVIOUS_FORMAT));

  // The old build must still open the data directory of a server that was leader while running the
  // new build.
  await scenario.restart(upgraded, old);
}

async function restartEachServer(scenario: Scenario, program: string): Promise<void> {
  const { cluster } = scenario;
  for (const server of [...(await cluster.followers()), await cluster.leader()]) {
    const others = cluster.servers.filter((other) => other !== server);
    await writeDuring(others, scenario.restart(server, program));
    await writeDuring(cluster.servers, scenario.writers.progress(5));
  }
}

async function upgradeAllServers(scenario: Scenario): Promise<void> {
  const { cluster, old } = scenario;
  await restartEachServer(scenario, PROGRAM);
  await writeDuring(cluster.servers, scenario.waitForFormat(LATEST_DATA_FORMAT_VERSION));
  await scenario.checkClients();
  await scenario.checkCli(old, scenario.server(1));

  // Stop the leader, so that the next leader never hears from it. New features must still be
  // available.
  const stopped = await cluster.leader();
  await stopped.stop();
  const leader = await cluster.leader();
  await cli(PROGRAM, leader, "network", "create", "--driver=overlay", "upgraded");

  scenario.start(stopped, old);
  await until("the old build exits", () => !stopped.running);
  assert.match(stopped.logTail(5), RegExp(`format ${LATEST_DATA_FORMAT_VERSION} is newer than`));
  scenario.start(stopped, PROGRAM);
  await waitUntilHealthy(cluster);
}

async function checkOldServerIsRejected(scenario: Scenario): Promise<void> {
  const late = scenario.createAgent("late", 13, scenario.old, true);
  try {
    scenario.start(late, scenario.old);
    await late.waitForHttp();
    const leader = await scenario.cluster.leader();
    const { body } = await leader.api.request(
      "PUT",
      `/v1/operator/kvorum/server?address=${late.serverAddress}`,
    );
    assert.match(body.toString(), UPGRADE_REQUIRED);
    await until("autopilot rejects it too", () => UPGRADE_REQUIRED.test(leader.logTail(200)));
    assert.equal((await getVoterIds(leader)).length, 3);
    assert(late.running);
  } finally {
    await late.kill();
  }
}

it(
  "a rolling upgrade from the previous data format fails no write under old and new leaders",
  OPTIONS,
  (t) =>
    runUpgrade(t, OLDEST_PEER_BUILD, async (scenario) => {
      scenario.addClient("new-client", PROGRAM);
      await upgradeOneServer(scenario);
      await upgradeAllServers(scenario);
      await checkOldServerIsRejected(scenario);
    }),
);

it("a held upgrade of a cluster with a gossip key, and the way back, fail no write", OPTIONS, (t) =>
  runUpgrade(
    t,
    PREVIOUS_BUILD,
    async (scenario) => {
      await cli(scenario.old, scenario.server(0), "kv", "put", UPGRADE_HOLD_KEY, "yes");
      scenario.addClient("new-client", PROGRAM);
      await scenario.checkClients();
      await restartEachServer(scenario, PROGRAM);
      await scenario.checkClients();
      await scenario.checkCli(scenario.old, scenario.server(0));
      // The leader restarts last, so this round tests a new leader with old followers.
      await restartEachServer(scenario, scenario.old);
      await scenario.checkCli(PROGRAM, scenario.server(0));
    },
    { encrypt: randomBytes(32).toString("base64") },
  ),
);

defineRolloutUpgradeTest(OLDEST_PEER_BUILD);
