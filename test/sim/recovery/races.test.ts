import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { expectWithin } from "../scenarios/scenario.ts";
import { runSite, type Site } from "./site.ts";

const FORCED = { isForced: true, isConfirmed: true };

/**
 * Holds the pause of every server until `act` has finished. A recovery of a healthy cluster has
 * traced the logs once by then. Returns the names of the servers that have since been paused.
 */
function holdPauses(site: Site, act: () => Promise<unknown>): ReadonlySet<string> {
  const paused = new Set<string>();
  let acting: Promise<unknown> | undefined;
  for (const { name, server } of site.servers) {
    const { raft } = server ?? assert.fail(`${name} is down`);
    const pause = raft.pause.bind(raft);
    raft.pause = async () => {
      acting ??= act();
      await acting;
      await pause();
      paused.add(name);
    };
  }
  return paused;
}

describe("a recovery that races with other work [slow]", () => {
  for (const role of ["leader", "follower"])
    it(`keeps writes that commit between its first trace and the pause, on a ${role}`, () =>
      runSite({}, async (site) => {
        const coordinator = site.servers.find(({ server }) => server?.raft.status().role === role);
        const paused = holdPauses(site, () => site.write(3));
        await site.recover(coordinator ?? assert.fail(), "done", FORCED);
        assert.equal(paused.size, site.servers.length);
        await site.checkKeys(coordinator);
        await site.checkRecovered();
      }));

  it("stops if it cannot confirm that a server has paused, and lets that server resume", () =>
    runSite({}, async (site) => {
      const [coordinator, peer] = site.servers;
      const { raft } = peer.server ?? assert.fail();
      const pause = raft.pause.bind(raft);
      raft.pause = async () => {
        await pause();
        site.world.internet.closeAll(peer.host);
        await site.world.scheduler.sleep(15_000);
      };
      const { outcome } = await site.modules.runRecover(site.world, coordinator, FORCED);
      assert.notEqual(outcome, "done");
      await expectWithin(site.world, 30_000, () => !raft.isPaused);
      await site.checkRecovered();
    }));

  it("refuses a write whose first attempt began before it", () =>
    runSite({}, async (site) => {
      const [a] = site.servers;
      const { Since } = (await a.http("GET", "/v1/status/idempotency")).json<{ Since: string }>();
      await site.recover(a, "done", FORCED);
      await site.checkKeys(a);
      const headers = { "Idempotency-Key": "late", "Idempotency-Since": Since };
      assert.equal((await a.http("PUT", "/v1/kv/late", { headers })).status, 412);
    }));

  it("keeps a second run from starting on a server that it has examined", () =>
    runSite({}, async (site) => {
      const [a, b] = site.servers;
      let second = "";
      holdPauses(site, async () => {
        second = (await site.modules.runRecover(site.world, b, FORCED)).output;
      });
      await site.recover(a, "done", FORCED);
      assert.match(second, new RegExp(`another recovery is running on ${a.name}`));
      await site.checkRecovered();
    }));

  it("keeps and reports both epochs if another run could not see it", () =>
    runSite({}, async (site) => {
      const [a, b] = site.servers;
      site.kill(...site.servers, site.client);
      for (const agent of [a, b]) {
        await site.start(agent);
        await site.recover(agent, "done");
        await site.write(1, agent);
        site.kill(agent);
      }
      const [ofA, ofB] = site.keys.slice(-2);
      await site.start(a, b);
      await site.world.scheduler.sleep(60_000);
      for (const [agent, key] of [
        [a, ofA],
        [b, ofB],
      ] as const) {
        await site.untilReported(agent, /critical history-split/);
        assert.equal((await agent.http("GET", `/v1/kv/${key}`)).status, 200);
      }
    }));
});
