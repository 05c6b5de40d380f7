import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { backUpToOwnDisk } from "../world/storage/backup-marker.ts";
import { runSite, type Site } from "./site.ts";

/** Leaves the third server behind, and damages the two that have the later writes. */
async function damageMajority(
  site: Site,
  damage: "flipBit" | "breakBlock" = "flipBit",
): Promise<void> {
  const [a, b, c] = site.servers;
  site.kill(c);
  await site.writeEverywhere(50);
  site.kill(a, b);
  site.modules.damageLog(a, 0.5, damage);
  site.modules.damageLog(b, 0.8, damage);
}

describe("kvorum recover [slow]", () => {
  for (const damage of ["flipBit", "breakBlock"] as const)
    it(`combines two damaged servers on the one that is behind (${damage})`, () =>
      runSite({ featureNames: ["acls", "encryption"] }, async (site) => {
        await damageMajority(site, damage);
        await site.start(...site.servers);
        assert.match(
          await site.recover(site.servers[2], "done"),
          /No acknowledged write is missing/,
        );
        await site.checkRecovered();
      }));

  it("is not followed by advice to start the servers that are running", () =>
    runSite({}, async (site) => {
      await damageMajority(site);
      await site.start(...site.servers);
      await site.recover(site.servers[2], "done");
      const texts = new Set<string>();
      await site.until("all servers vote", async () => {
        for (const { Message, Remedies = [] } of await site.listProblems(site.servers[2]))
          texts.add([Message, ...Remedies.map(({ Code }) => Code)].join(" "));
        return site.isWhole;
      });
      assert.doesNotMatch([...texts].join("\n"), /Start it again|fix-start-node/);
      assert.match([...texts].join("\n"), /It is running/);
    }));

  it("keeps damaged servers out of an epoch that lacks their writes, and can return to them", () =>
    runSite({}, async (site) => {
      const [a, b, c] = site.servers;
      await damageMajority(site);
      await site.start(c);
      assert.match(await site.recover(c, "done"), /can come back, start it first/);
      await site.start(a, b, c);
      for (const via of [a, b])
        await site.untilReported(via, /critical data-replaced .*keeps its writes/);
      await site.start(a, b, c);
      const [, keep = ""] = /-keep=(\S+) \(70 keys/.exec(await site.recover(c, "refused")) ?? [];
      await site.recover(c, "done", { keep });
      await site.checkRecovered();
    }));

  it("changes nothing in a healthy cluster, even with -yes", () =>
    runSite({}, async (site) => {
      const runs = site.servers.map(({ server }) => server);
      for (const agent of site.servers)
        await site.recover(agent, "unneeded", { isConfirmed: true });
      assert.ok(site.servers.every(({ server }, at) => server === runs[at]));
      await site.checkRecovered();
    }));

  it("says that waiting is enough if an intact majority has no leader", () =>
    runSite({}, async (site) => {
      for (const { server } of site.servers) await server?.raft.pause();
      await site.until("the leader steps down", () => site.world.leader() === undefined);
      assert.match(await site.recover(site.servers[0], "unneeded"), /Waiting is enough/);
    }));

  it("stops at a time, and can undo that from the files that it has set aside", () =>
    runSite({}, async (site) => {
      const [a] = site.servers;
      const atMs = site.world.leader()?.run?.process.wall();
      await site.world.scheduler.sleep(1_000);
      const undone = await site.write(5);
      const all = site.keys;
      const hold = "/v1/kv/kvorum/upgrade/hold";
      await a.http("PUT", hold);
      await site.recover(a, "done", { atMs });
      site.giveUp(undone);
      await site.checkRecovered();
      assert.equal((await a.http("GET", hold)).status, 200, "the upgrade stays held");
      await site.recover(a, "done", { keep: `${a.name}:damaged/1` });
      site.keys = all;
      await site.checkRecovered();
    }));

  it("corrects a stop time that was too early", () =>
    runSite({}, async (site) => {
      const times: (number | undefined)[] = [];
      for (let round = 0; round < 2; round++) {
        await site.writeEverywhere(2);
        times.push(site.world.leader()?.run?.process.wall());
        await site.world.scheduler.sleep(1_000);
      }
      site.giveUp(await site.write(2));
      for (const atMs of times) {
        await site.recover(site.servers[0], "done", { atMs });
        await site.until("all servers vote", () => site.isWhole);
      }
      await site.checkRecovered();
    }));

  it("needs -force if writes may be missing and the configured backup is not there", () => {
    return runSite(backUpToOwnDisk("share"), async (site) => {
      const [a] = site.servers;
      site.kill(...site.servers);
      await site.world.createOperatorPlatform([a]).files.remove(`${a.disk.mountPoint}/share`);
      await site.start(a);
      assert.match(await site.recover(a, "refused"), /share may have more/);
      await site.recover(a, "done", { isForced: true });
    });
  });

  it("reports the servers that a failed machine has left paused, and resumes them", () =>
    runSite({}, async (site) => {
      const [a, b, c] = site.servers;
      const run = site.recover(a, "failed", { isForced: true, isConfirmed: true });
      while (a.disk.tree.find(`${a.disk.dataDir}/raft/refill`) === undefined)
        await site.world.scheduler.sleep(1);
      a.crash(true);
      await run;
      await site.untilReported(b, /critical recovery-paused/);
      assert.match((await site.modules.runRecover(site.world, c)).output, /may still be writing/);
      assert.equal(b.server?.raft.isPaused, true);
      await site.recover(c, "unneeded");
      await site.checkKeys();
    }));

  it("loses no concurrent write when it is forced on a healthy cluster", () =>
    runSite({}, async (site) => {
      let isDone = false;
      const writeUntilDone = async () => {
        while (!isDone) await site.write(1);
      };
      const writing = writeUntilDone();
      const follower =
        site.servers.find((agent) => agent !== site.world.leader()) ?? site.servers[0];
      await site.recover(follower, "done", { isForced: true, isConfirmed: true });
      isDone = true;
      await writing;
      await site.checkRecovered();
    }));

  it("gives no data to a caller that the named server does not confirm", () =>
    runSite({}, async (site) => {
      const [a, b] = site.servers;
      for (const from of [b.id, site.client.id])
        for (const step of ["examine", "pause", "read"] as const)
          await assert.rejects(
            async () =>
              a.server?.backend.call("Status.Recovery", {
                step,
                from,
                secret: "guess",
                source: a.name,
              }),
            { code: "permission-denied" },
          );
    }));
});
