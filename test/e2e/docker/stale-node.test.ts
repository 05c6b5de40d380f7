import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { cannotRun } from "../../support/missing.ts";
import { until } from "../../support/until.ts";
import {
  assertReaches,
  buildPod,
  buildService,
  fetchFrom,
  IsolationCluster,
  missingForIsolation as missing,
  type Source,
} from "./isolation-cluster.ts";

const NODE_PORT = 30_080;
const selectApp = (app: string): object => ({ podSelector: { matchLabels: { app } } });
const POLICY = {
  apiVersion: "networking.k8s.io/v1",
  kind: "NetworkPolicy",
  metadata: { namespace: "default", name: "db" },
  spec: { ...selectApp("db"), ingress: [{ from: [selectApp("web")] }] },
};
const SAVE_RULES = "iptables-save; ip netns exec kvorum iptables-save";

describe("a node whose agent is down", { timeout: 600_000 }, () => {
  let cluster: IsolationCluster;
  before(async () => {
    if (missing !== undefined) return;
    cluster = new IsolationCluster();
    // The range has six addresses: two for the nodes, and four for pods.
    await cluster.start("10.244.0.0/29");
  });
  after(() => cluster?.[Symbol.asyncDispose]());

  it("exchanges no traffic with the next holder of an address or a task port", async (t) => {
    if (missing !== undefined) return cannotRun(t, `${missing} (stale nodes)`);
    const { manager, worker, outside } = cluster;
    const outsider: Source = (script) => outside.command("sh", "-c", script);
    const publish = async (name: string, port: number): Promise<string> => {
      await cluster.createService(name, manager, `--publish=${port}:80`);
      return manager.engine("port", (await cluster.findTask(manager, name, "bridge")).id);
    };
    const exposePod = (name: string, nodePort: number): readonly object[] => [
      buildPod(name, manager),
      buildService(name, { type: "NodePort", ports: [{ port: 80, nodePort }] }),
    ];
    const taskPort = await publish("old", 8080);
    await publish("steady", 8081);
    await cluster.apply(
      { apiVersion: "v1", kind: "Namespace", metadata: { name: "other" } },
      POLICY,
      buildPod("default/db", worker),
      buildPod("default/filler", manager),
      ...exposePod("default/web", NODE_PORT),
      ...exposePod("default/kept", NODE_PORT + 1),
    );
    const web = await cluster.findTask(manager, "web", "kubernetes");
    const db = { db: fetchFrom((await cluster.findTask(worker, "db", "kubernetes")).address) };
    const ports = {
      ...{ old: 8080, steady: 8081, next: 8082 },
      ...{ web: NODE_PORT, kept: NODE_PORT + 1, heir: NODE_PORT + 2 },
    };
    const checkPorts = ({ address }: { readonly address: string }, expected: string) => {
      const targets = Object.entries(ports).map(([to, at]) => [to, fetchFrom(`${address}:${at}`)]);
      return assertReaches(outsider, Object.fromEntries(targets), { from: address, expected });
    };
    await checkPorts(worker, "old steady web kept");
    await assertReaches(web.run, db, { from: "web", expected: "db" });

    // The worker's proxy and its policy rules outlast its agent.
    await worker.stopAgent();
    await manager.docker("service", "rm", "old");
    await cluster.kubectl("delete", "pod", "web");
    await until("the old task is gone", async () => !/ old\./.test(await manager.engine("ps")));
    // A new leader does not know the released address, and a new engine repeats its first port.
    // The engine starts first, so it registers the network plugin through the standby server.
    await manager.stopAgent();
    await manager.stopEngine();
    await manager.startEngine();
    await manager.startAgent();
    await cluster.apply(...exposePod("other/heir", NODE_PORT + 2));
    assert.equal(await publish("next", 8082), taskPort);
    const heir = await cluster.findTask(manager, "heir-other", "kubernetes");
    assert.equal(heir.address, web.address);
    await checkPorts(manager, "steady kept next heir");
    await Promise.all([
      checkPorts(worker, "steady kept"),
      assertReaches(heir.run, db, { from: "heir", expected: "" }),
    ]);
    assert.doesNotMatch(manager.readAgentLog(), /the rules against stale nodes/);

    await worker.startAgent();
    await checkPorts(worker, "steady kept next heir");
    await until(
      "no rule is left",
      async () => !/-FENCE/.test(await manager.command("sh", "-c", SAVE_RULES)),
    );
  });
});
