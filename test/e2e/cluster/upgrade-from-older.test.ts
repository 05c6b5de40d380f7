import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { LATEST_DATA_FORMAT_VERSION } from "../../../src/cluster/storage/format.ts";
import { OLD_BUILDS, OLDEST_PEER_BUILD, oldProgram } from "../../support/old-builds.ts";
import { PROGRAM } from "../../support/programs.ts";
import { runUpgrade, type Scenario } from "./mixed-versions.ts";
import { defineRolloutUpgradeTest } from "./rollout-upgrade.ts";
import { waitUntilHealthy } from "./upgrade-support.ts";

/** On a new machine, a test also builds the earlier release. */
const OPTIONS = { timeout: 540_000 };
const PREVIOUS_FORMAT = LATEST_DATA_FORMAT_VERSION - 1;
// `docker-front-end-upgrade` and `process-adoption` start from format 3.
const BUILDS = OLD_BUILDS.slice(0, OLD_BUILDS.indexOf(OLDEST_PEER_BUILD)).filter(
  (build) => build !== "format-3",
);
const KUBERNETES_BUILDS = BUILDS.slice(BUILDS.indexOf("format-4"));
const NEWEST_BUILD = BUILDS.at(-1) ?? assert.fail();

async function rollTo(scenario: Scenario, program: string, format: number): Promise<void> {
  const { cluster, writers } = scenario;
  for (const server of [...(await cluster.followers()), await cluster.leader()]) {
    await scenario.restart(server, program);
    await writers.progress(5);
  }
  await scenario.waitForFormat(format);
}

async function upgradeAtOnce(scenario: Scenario): Promise<void> {
  const { cluster, writers, old } = scenario;
  await scenario.checkClients();
  await writers.progress(20);
  await Promise.all(cluster.servers.map((server) => server.stop()));
  for (const server of cluster.servers) scenario.start(server, PROGRAM);
  await scenario.waitForFormat(LATEST_DATA_FORMAT_VERSION);
  await waitUntilHealthy(cluster);
  await scenario.checkClients();
  await scenario.checkCli(old, scenario.server(0));
  await scenario.checkCli(PROGRAM, scenario.clients[0] ?? assert.fail());
}

describe("older releases", { concurrency: 2 }, () => {
  it(`a cluster of ${NEWEST_BUILD} rolls through the previous release`, OPTIONS, async (t) => {
    const previous = await oldProgram(t, OLDEST_PEER_BUILD);
    if (previous === undefined) return;
    await runUpgrade(t, NEWEST_BUILD, async (scenario) => {
      await rollTo(scenario, previous, PREVIOUS_FORMAT);
      await rollTo(scenario, PROGRAM, LATEST_DATA_FORMAT_VERSION);
      await scenario.checkClients();
    });
  });

  for (const build of BUILDS)
    it(
      `a stopped cluster of ${build} upgrades directly, and serves its old agent and CLI`,
      OPTIONS,
      (t) => runUpgrade(t, build, upgradeAtOnce),
    );

  for (const build of KUBERNETES_BUILDS) defineRolloutUpgradeTest(build);
});
