import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { ClusterOverview } from "../../../src/model/index.ts";
import { runSite, type Site } from "../recovery/site.ts";

/** Kills a server that does not lead, and removes it with `force-leave`. */
async function forceOut(site: Site, query = "") {
  const { world, servers, client } = site;
  const [removed, kept] = servers.filter((server) => server !== world.leader());
  assert.ok(removed && kept);
  const id = removed.running?.id;
  site.kill(removed);
  await world.scheduler.sleep(30_000);
  await client.http("PUT", `/v1/agent/force-leave/${removed.name}${query}`);
  await world.scheduler.sleep(10_000);
  return { removed, kept, id };
}

describe("a server that was removed [slow]", () => {
  for (const query of ["", "?prune"])
    it(`is missed after force-leave${query}, until the smaller size is accepted`, () =>
      runSite({}, async (site) => {
        const { removed, kept, id } = await forceOut(site, query);
        const problems = await site.listProblems(kept);
        assert.deepEqual(
          problems.map(({ Code, Node }) => [Code, Node]),
          [["redundancy-lost", removed.name]],
        );
        await kept.http("DELETE", `/v1/operator/raft/peer?id=${id}`);
        await site.until("status is OK", async () => (await site.listProblems(kept)).length === 0);
      }));

  it("is told to join again after node rm, and not to recover", () =>
    runSite({ featureNames: ["engine"] }, async (site) => {
      const { world, servers } = site;
      const [removed, kept] = servers.filter((server) => server !== world.leader());
      assert.ok(removed && kept);
      const path = `/v1/engine/nodes/${removed.name}`;
      await site.until("it is a node", async () => (await kept.http("GET", path)).status === 200);
      site.kill(removed);
      await world.scheduler.sleep(30_000);
      const node = await kept.http("GET", path);
      const { Spec, Version } = node.json<{ Spec: object; Version: { Index: number } }>();
      const body = { ...Spec, Role: "worker" };
      await kept.http("POST", `${path}/update?version=${Version.Index}`, { body });
      const remove = () => kept.http("DELETE", `${path}?force=1`);
      await site.until("it is removed", async () => (await remove()).status === 200);
      removed.start();
      await world.scheduler.sleep(30_000);
      const [problem] = await site.listProblems(removed);
      assert.deepEqual(
        problem?.Remedies?.map(({ Code }) => Code),
        ["fix-inspect-node"],
      );
      assert.equal(problem.Reason?.Code, "server-removed");
    }));

  it("is not joined again and again by a server that restarts", () =>
    runSite({}, async (site) => {
      const { kept } = await forceOut(site);
      kept.restart();
      await site.world.scheduler.sleep(150_000);
      const overview = await kept.http("GET", "/v1/internal/ui/overview");
      assert.equal(overview.json<ClusterOverview>().RepeatedWarnings, undefined);
    }));

  it("is not named after a recovery to a time at which it was a voter", () =>
    runSite({}, async (site) => {
      const { world, servers } = site;
      const [first, ...others] = servers;
      const obsoleteIds = others.map(({ running }) => running?.id ?? assert.fail());
      const atMs = world.leader()?.run?.process.wall();
      await world.scheduler.sleep(2_000);
      await site.writeEverywhere(2);
      site.kill(...others);
      for (const agent of others) agent.wipe();
      await world.scheduler.sleep(30_000);
      await site.start(...servers);
      await site.recover(first, "done", { isForced: true });
      await site.until("all servers vote", () => site.isWhole);
      await site.recover(first, "done", { atMs, isForced: true });
      let text = "";
      await site.until("the dropped voters are reported", async () => {
        text = (await first.http("GET", "/v1/internal/ui/overview")).text;
        return text.includes("redundancy-lost");
      });
      for (const id of obsoleteIds) assert.ok(!text.includes(`-id=${id}`), text);
    }));
});
