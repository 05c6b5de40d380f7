// Changes to a node's host that the agent is not told about.

import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import type { ClusterOverview } from "../../../src/model/index.ts";
import { cannotRun } from "../../support/missing.ts";
import { until } from "../../support/until.ts";
import {
  assertReaches,
  fetchFrom,
  IsolationCluster,
  missingForIsolation as MISSING,
  type Source,
} from "./isolation-cluster.ts";

describe("a worker", { timeout: 600_000 }, () => {
  let cluster: IsolationCluster;
  let task: Source;

  async function readStatus(): Promise<ClusterOverview> {
    // The command fails while there are problems.
    const printed = cluster.kvorum("status", "-format=json").catch(({ stdout }) => stdout);
    return JSON.parse(await printed);
  }

  function waitForMessage(pattern: RegExp): Promise<unknown> {
    const isShown = async () =>
      (await readStatus()).Problems.some(({ Message }) => pattern.test(Message));
    return until(`the status matches ${pattern}`, isShown, 120_000, 3_000);
  }

  function waitUntilOk(): Promise<unknown> {
    const isOk = async () => {
      assert.deepEqual((await readStatus()).Problems, []);
      return true;
    };
    return until("the status is OK", isOk, 120_000, 3_000);
  }

  function expectReach(expected: "outside" | ""): Promise<void> {
    const targets = { outside: fetchFrom(cluster.outside.address) };
    return assertReaches(task, targets, { from: "the task", expected });
  }

  before(async () => {
    if (MISSING !== undefined) return;
    cluster = new IsolationCluster();
    await cluster.start();
    await cluster.manager.docker("network", "create", "--driver=overlay", "shop");
    await cluster.createService("web", cluster.worker, "--network=shop", "--publish=8080:80");
    task = (await cluster.findTask(cluster.worker, "web", "shop")).run;
  });

  after(() => cluster?.[Symbol.asyncDispose]());

  it("keeps its name when its host name changes", async (t) => {
    if (MISSING !== undefined) return cannotRun(t, MISSING);
    const { worker } = cluster;
    await worker.stopAgent();
    await worker.command("hostname", "renamed");
    await worker.startAgent("-node=");
    await waitUntilOk();
    const names = (await readStatus()).Nodes.map(({ Name }) => Name);
    assert.deepEqual(names, ["h1", "h2"]);
    assert.doesNotMatch(await cluster.kvorum("members"), /renamed/);
  });

  it("restores outbound traffic after a firewall reload, and warns until Docker restarts", async (t) => {
    if (MISSING !== undefined) return cannotRun(t, MISSING);
    const { worker, outside } = cluster;
    await expectReach("outside");
    await worker.command("nft", "flush", "ruleset");
    await expectReach("outside");

    // This reload drops forwarded packets by default, and has a rule of the operator's.
    const rule = `DOCKER-USER -d ${outside.address} -j DROP`;
    const rules = `*filter\n:FORWARD DROP\n:DOCKER-USER -\n-A ${rule}\nCOMMIT`;
    await worker.command("sh", "-c", `echo '${rules}' | iptables-restore`);
    await worker.stopAgent();
    await worker.startAgent();
    await waitForMessage(/"Docker's rules" fails on h1: .* Restart Docker/);
    await expectReach("");
    await worker.command("iptables", "-D", ...rule.split(" "));
    await expectReach("outside");

    await worker.stopEngine();
    await worker.startEngine();
    await waitUntilOk();
    assert.doesNotMatch(await worker.command("iptables-save"), /KVORUM-OUTBOUND/);
    await expectReach("outside");
  });
});
