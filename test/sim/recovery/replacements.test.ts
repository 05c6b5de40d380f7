// Crosses every way to replace the state with everything that must outlast it.
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { PREVIOUS_RELEASE, UPGRADE_HOLD_KEY } from "../../../src/model/index.ts";
import { runSite, type Site } from "./site.ts";

interface Replacement {
  /** Whether it cannot see the replaced state, and so delays every new lock. */
  readonly isBlind?: boolean;
  /** Notes the current state, and returns the function that later replaces the state. */
  prepare(site: Site): Promise<() => Promise<unknown>>;
}

async function noteTime({ world }: Site): Promise<number | undefined> {
  await world.scheduler.sleep(100);
  const atMs = world.leader()?.run?.process.wall();
  await world.scheduler.sleep(100);
  return atMs;
}

const REPLACEMENTS: Record<string, Replacement> = {
  "a restore": {
    async prepare({ client }) {
      const { body } = await client.http("GET", "/v1/snapshot");
      return async () =>
        assert.equal((await client.http("PUT", "/v1/snapshot", { body })).status, 200);
    },
  },
  "a rewind of a running server": {
    async prepare(site) {
      const atMs = await noteTime(site);
      return () => site.recover(site.servers[0], "done", { atMs });
    },
  },
  "a forced recovery": {
    prepare: async (site) => () => site.recover(site.servers[0], "done", { isForced: true }),
  },
  "a rewind of a stopped server": {
    isBlind: true,
    async prepare(site) {
      const atMs = await noteTime(site);
      return async () => {
        const [first, ...others] = site.servers;
        site.kill(first, site.client);
        for (const agent of others) agent.wipe();
        assert.match(await site.recoverStopped(first, atMs), /New locks are refused for 60 s/);
        site.client.start();
        await site.start(...site.servers);
      };
    },
  },
  "a recovery from peers.json": {
    prepare: async (site) => async () => {
      const servers = site.world.leader()?.server?.raft.status().configuration.servers ?? [];
      const peers = Buffer.from(
        JSON.stringify(servers.map(({ id, address }) => ({ id, address }))),
      );
      site.world.allowNewEpochs();
      site.kill(...site.servers);
      for (const agent of site.servers) {
        const { files } = site.world.createOperatorPlatform([agent]);
        await files.replace(`${agent.disk.dataDir}/raft/peers.json`, peers);
      }
      await site.start(...site.servers);
    },
  },
};

async function createSession({ client }: Site, LockDelay = "60s"): Promise<string> {
  const body = { LockDelay, Checks: [], NodeChecks: [] };
  return (await client.http("PUT", "/v1/session/create", { body })).json<{ ID: string }>().ID;
}

async function acquire({ client }: Site, key: string, session: string): Promise<boolean> {
  return (await client.http("PUT", `/v1/kv/${key}?acquire=${session}`)).json();
}

/** Starts a new cluster at the previous release's log version. */
async function restartAsPreviousRelease(site: Site): Promise<void> {
  site.world.allowNewEpochs();
  for (const agent of site.servers) {
    agent.wipe();
    agent.logVersion = PREVIOUS_RELEASE.logVersion;
  }
  site.giveUp(site.keys);
  await site.start(...site.servers);
  await site.checkRecovered();
}

async function holdAndUpgrade(site: Site): Promise<void> {
  await site.client.http("PUT", `/v1/kv/${UPGRADE_HOLD_KEY}`);
  site.kill(...site.servers);
  for (const agent of site.servers) agent.logVersion = undefined;
  await site.start(...site.servers);
  await site.writeEverywhere(1);
}

for (const [name, { prepare, isBlind = false }] of Object.entries(REPLACEMENTS))
  describe(`${name} [slow]`, () => {
    it("keeps locks exclusive, and keeps lifetimes and receipts", () =>
      runSite({}, async (site) => {
        const { client, world } = site;
        const pay = () =>
          client.http("PUT", "/v1/kv/order", { body: "paid", headers: { "Idempotency-Key": "k" } });
        const [holder, rival, ended] = [
          await createSession(site),
          await createSession(site),
          await createSession(site),
        ];
        await pay();
        await client.http("PUT", "/v1/kv/order", { body: "refunded" });
        const expiresAt = world.scheduler.now + 100_000;
        await client.http("PUT", "/v1/kv/lease?expires-after=100s");
        assert.ok(await acquire(site, "kept", holder));
        const replace = await prepare(site);
        assert.ok(await acquire(site, "held", holder));
        assert.ok(await acquire(site, "freed", ended));
        await client.http("PUT", `/v1/session/destroy/${ended}`);
        await site.writeEverywhere(1);
        await replace();
        await site.write(1);

        for (const key of ["kept", "held", "freed"])
          assert.equal(await acquire(site, key, rival), false, key);
        assert.ok(await acquire(site, "kept", holder));
        assert.equal(await acquire(site, "unrelated", rival), !isBlind);
        assert.equal((await pay()).status, 200);
        assert.equal((await client.http("GET", "/v1/kv/order?raw")).text, "refunded");
        await site.until(
          "the key expires",
          async () => (await client.http("GET", "/v1/kv/lease")).status === 404,
        );
        assert.ok(world.scheduler.now >= expiresAt);
        assert.ok(await acquire(site, "freed", rival));

        site.kill(...site.servers);
        await site.start(...site.servers);
        await site.write(1);
        assert.ok(await acquire(site, "after-restart", rival));
      }));

    it("keeps the delay of a lock that had changed hands", () =>
      runSite({}, async (site) => {
        const { client } = site;
        const [second, rival] = [await createSession(site), await createSession(site)];
        const release = (key: string, session: string) =>
          client.http("PUT", `/v1/kv/${key}?release=${session}`);
        const first = await createSession(site, "1s");
        const keys = ["released", "ended"];
        for (const key of keys) assert.ok(await acquire(site, key, first));
        const replace = await prepare(site);
        for (const key of keys) {
          await release(key, first);
          assert.ok(await acquire(site, key, second));
        }
        await site.writeEverywhere(1);
        await replace();
        await site.write(1);

        await release("released", first);
        await client.http("PUT", `/v1/session/destroy/${first}`);
        await site.world.scheduler.sleep(2_000);
        for (const key of keys) assert.equal(await acquire(site, key, rival), false, key);
      }));

    it("does not finalize a held upgrade", () =>
      runSite({}, async (site) => {
        await restartAsPreviousRelease(site);
        const replace = await prepare(site);
        await holdAndUpgrade(site);
        await replace();
        await site.until("all servers vote", () => site.isWhole);
        await site.writeEverywhere(1);
        for (const { server } of site.servers) {
          assert.equal(server?.state.clusterVersion, PREVIOUS_RELEASE.logVersion);
          assert.ok(server?.state.tables.kv.rows.get(UPGRADE_HOLD_KEY));
        }
      }));
  });

describe("a rewind on a running server that cannot see the majority [slow]", () => {
  it("delays the locks that the majority may have granted", () =>
    runSite({}, async (site) => {
      const { world, client } = site;
      const lone = site.servers.find((agent) => agent !== world.leader()) ?? assert.fail();
      const others = site.servers.filter((agent) => agent !== lone);
      const [holder, rival] = [await createSession(site), await createSession(site)];
      const atMs = await noteTime(site);
      await site.writeEverywhere(1);
      {
        using _partition = world.partition([lone], world.agents);
        await site.until(
          "the majority grants the lock",
          async () =>
            (await others[0]?.http("PUT", `/v1/kv/job?acquire=${holder}`))?.text === "true",
        );
        site.kill(...others, client);
      }
      await world.scheduler.sleep(30_000);
      assert.match(await site.recover(lone, "done", { atMs }), /New locks are refused for 60 s/);
      await site.write(1, lone);
      assert.equal((await lone.http("PUT", `/v1/kv/job?acquire=${rival}`)).json(), false);
    }));
});

describe("a repair of format.json [slow]", () => {
  it("keeps the previous format during a held upgrade", () =>
    runSite({}, async (site) => {
      const [agent] = site.servers;
      const readFormat = () =>
        String(agent.disk.tree.getFile(`${agent.disk.dataDir}/format.json`).content);
      await restartAsPreviousRelease(site);
      await holdAndUpgrade(site);
      site.kill(agent);
      const format = readFormat();
      await site.remove(agent, "format.json");
      await site.recoverStopped(agent);
      assert.equal(readFormat(), format);
    }));
});

describe("an agent's first stale read after a restore [slow]", () => {
  it("needs no leader, even if the server has restarted", () =>
    runSite({}, async (site) => {
      const [agent] = site.servers;
      const { body } = await agent.http("GET", "/v1/snapshot");
      await site.checkKeys();
      {
        using _partition = site.world.partition([site.client], site.servers);
        const epoch = agent.server?.state.epoch;
        await agent.http("PUT", "/v1/snapshot", { body });
        await site.until("the server has the restore", () => agent.server?.state.epoch !== epoch);
        await agent.server?.raft.snapshotNow();
        site.kill(...site.servers);
      }
      await site.start(agent);
      assert.equal((await site.client.http("GET", "/v1/kv/site/0?stale")).status, 200);
    }));
});
