import assert from "node:assert/strict";
import { join } from "node:path";
import { describe, it } from "node:test";
import { LATEST_DATA_FORMAT_VERSION } from "../../../src/cluster/storage/format.ts";
import { KVORUM_VERSION, PREVIOUS_RELEASE } from "../../../src/model/index.ts";
import { UNSUPPORTED_PEER_BUILD } from "../../support/old-builds.ts";
import { PROGRAM } from "../../support/programs.ts";
import type { ServerProcess } from "../../support/server-process.ts";
import { until } from "../../support/until.ts";
import { runUpgrade, type Scenario } from "./mixed-versions.ts";
import { cli, tryCli, waitUntilHealthy } from "./upgrade-support.ts";

/** On a new machine, a test also builds the earlier release. */
const OPTIONS = { timeout: 540_000 };

/** Follows "With a short outage" in the upgrade guide, for the servers and the given clients. */
async function upgradeWithOutage(
  scenario: Scenario,
  clients: readonly ServerProcess[],
): Promise<void> {
  const { cluster, old, writers } = scenario;
  await writers.progress(5);
  const leader = await cluster.leader();
  await cli(old, leader, "snapshot", "save", join(leader.directory, "backup.snap"));
  await Promise.all(cluster.servers.map((server) => server.stop()));
  for (const client of clients) {
    await client.stop();
    scenario.start(client, PROGRAM);
    await client.waitForHttp();
  }
  for (const server of cluster.servers) scenario.start(server, PROGRAM);
  for (const { name, api } of [...cluster.servers, ...clients])
    await until(
      `${name} is ready`,
      async () => (await api.request("GET", "/readyz")).status === 200,
    );
  await waitUntilHealthy(cluster);
  await scenario.waitForFormat(LATEST_DATA_FORMAT_VERSION);
}

describe("an upgrade with all servers stopped", () => {
  it(`keeps the data and the client agents of ${UNSUPPORTED_PEER_BUILD}`, OPTIONS, (t) =>
    runUpgrade(t, UNSUPPORTED_PEER_BUILD, async (scenario) => {
      await scenario.checkClients();
      await upgradeWithOutage(scenario, scenario.clients);
      await scenario.checkClients();
    }),
  );

  it(`refuses a client agent of ${UNSUPPORTED_PEER_BUILD} until it is upgraded`, OPTIONS, (t) =>
    runUpgrade(t, UNSUPPORTED_PEER_BUILD, async (scenario) => {
      const client = scenario.clients[0] ?? assert.fail();
      await until("the old client writes", () => client.api.put("before", "value"));
      await upgradeWithOutage(scenario, []);

      const advice = `Agent "${client.name}" is older than ${PREVIOUS_RELEASE.name}, and cannot work with ${KVORUM_VERSION}. Upgrade it`;
      await until("a write through the old client fails with the advice", async () => {
        const { ok, stderr } = await tryCli(scenario.old, client, "kv", "put", "refused", "value");
        assert(!ok);
        return stderr.includes(advice);
      });

      await scenario.restart(client, PROGRAM);
      await scenario.checkClients();
      assert.equal(await client.api.get("before"), "value");
      assert.equal(await client.api.get("refused"), undefined);
    }),
  );
});
