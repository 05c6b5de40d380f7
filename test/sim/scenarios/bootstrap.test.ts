import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { ClusterOverview } from "../../../src/model/index.ts";
import type { SimAgent } from "../world/agent.ts";
import type { WorldAgent } from "../world/interfaces.ts";
import { backUpToOwnDisk } from "../world/storage/backup-marker.ts";
import type { AgentWorld } from "../world/world.ts";
import { expectWithin, runScenario } from "./scenario.ts";

describe("three new servers, which are nearer to each other than to the cluster, [slow]", () => {
  /** Which of the new servers have the old ones among their addresses. */
  const CASES = [
    ["retry_join", [0, 1, 2]],
    ["start_join", [0, 1, 2]],
    ["retry_join", [0]],
    ["retry_join", [1]],
    ["retry_join", [2]],
  ] as const;
  for (const [setting, informed] of CASES)
    it(`join it if the ${setting} of servers ${informed} names it`, () => {
      const [old, added]: [SimAgent[], SimAgent[]] = [[], []];
      const settings = (agent: WorldAgent) => {
        const position = added.indexOf(agent as SimAgent);
        if (position < 0) return {};
        const isInformed = informed.some((each) => each === position);
        const hosts = [...added, ...(isInformed ? old : [])].map(({ host }) => host);
        return { server: true, bootstrap_expect: 3, [setting]: hosts };
      };
      const options = { seed: 1, clients: 0, usesDefaults: true };
      return runScenario(options, async (world, api) => {
        await api.put("kv/k", "1");
        old.push(...world.agents);
        for (const { host } of old)
          world.internet.links.impairments.set(host, { lossRate: 0, delayMs: 400 });
        for (const name of ["n1", "n2", "n3"]) added.push(world.addAgent(name));
        for (const agent of added) {
          agent.features = new Map([["addresses", { settings }]]);
          agent.start();
        }
        const hasKey = ({ server }: SimAgent) =>
          server?.state.tables.kv.rows.get("k") !== undefined;
        await expectWithin(world, 120_000, () => added.every(hasKey));
      });
    });
});

describe("a server that has lost its data [slow]", () => {
  /** Empties the only server and the given directories, and returns its problems after a restart. */
  async function restartEmpty(world: AgentWorld, ...names: string[]): Promise<string> {
    const server = world.getAgent(0);
    await world.scheduler.sleep(5_000);
    server.crash(true);
    const { files } = world.createOperatorPlatform([server]);
    await files.remove(server.disk.dataDir);
    for (const name of names) await files.remove(`${server.disk.mountPoint}/${name}`);
    server.start();
    await world.scheduler.sleep(30_000);
    assert.equal(world.leader(), undefined);
    const overview = await server.http("GET", "/v1/internal/ui/overview");
    return JSON.stringify(overview.json<ClusterOverview>().Problems);
  }

  for (const backup of [{}, { continuous: false }])
    it(`forms no cluster beside its backups, with ${JSON.stringify(backup)}`, () =>
      runScenario(
        { seed: 1, servers: 1, clients: 0, ...backUpToOwnDisk("share", backup) },
        async (world) => assert.match(await restartEmpty(world), /is empty but has backups/),
      ));

  it("forms no cluster while its share is missing, until the operator accepts the directory", () =>
    runScenario({ seed: 1, servers: 1, clients: 0, ...backUpToOwnDisk("share") }, async (world) => {
      const server = world.getAgent(0);
      assert.match(await restartEmpty(world, "share"), /neither backups nor a marker/);
      assert.equal(server.disk.tree.find(`${server.disk.mountPoint}/share`), undefined);
      world.allowNewEpochs();
      assert.equal((await server.http("POST", "/v1/backup/directory/init")).status, 200);
      await expectWithin(world, 20_000, () => world.leader() !== undefined);
    }));
});
