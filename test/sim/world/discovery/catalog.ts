import assert from "node:assert/strict";
import { type Api, defineScenario, select } from "../api.ts";

const NODES = ["shop-1", "shop-2", "shop-3"];
const COORDINATE_BATCH_MS = 15_000;

/** Registers external nodes, and reads them through every view of the catalog. */
export const catalogFeature = defineScenario(
  { name: "catalog", share: 0.2 },
  register,
  checkViews,
  checkPreparedQueries,
  checkTransactions,
  checkRemoval,
);

/** Puts the nodes on a line. The instance on the last node is critical. */
async function register(api: Api): Promise<void> {
  for (const [at, Node] of NODES.entries()) {
    await api.put("catalog/register", {
      Node,
      Address: `192.0.2.${at}`,
      NodeMeta: { site: "shop" },
      Service: { Service: "till", Tags: [`v${at}`], Meta: { tier: "a" }, Port: 80 },
      Check: { Name: "open", ServiceID: "till", Status: at < 2 ? "passing" : "critical" },
    });
    const Coord = { Vec: [at, 0, 0, 0, 0, 0, 0, 0], Error: 1, Adjustment: 0, Height: 0.01 };
    await api.put("coordinate/update", { Node, Coord });
  }
  await api.expect("coordinate/node/shop-3", "0.Coord.Vec.0", 2, COORDINATE_BATCH_MS);
}

async function checkViews(api: Api): Promise<void> {
  const site = "node-meta=site:shop";
  await api.expect(`catalog/nodes?${site}&near=shop-3`, "*.Node", NODES.toReversed());
  await api.expect(`catalog/services?${site}`, "till.length", 3);
  await api.expect("catalog/service/till?tag=v1", "*.Node", ["shop-2"]);
  await api.expect("catalog/node/shop-1", "Services.till.Port", 80);
  await api.expect("catalog/datacenters", "", ["dc1"]);
  await api.expect("health/service/till?passing&near=shop-3", "*.Node.Node", ["shop-2", "shop-1"]);
  await api.expect("health/checks/till?filter=Status==critical", "*.Node", ["shop-3"]);
  await api.expect(`health/state/critical?${site}`, "*.Node", ["shop-3"]);
  await api.expect("internal/ui/node/shop-1", "Services.*.ID", ["till"]);
  await api.expect("internal/ui/nodes?filter=Meta.site==shop", "*.Node", NODES);
  await api.expect("health/problems?service=till", "Total", 1);
  const views = [
    "internal/ui/services",
    "internal/ui/list/services?search=till",
    "health/services",
    "internal/ui/list/instances?under=till&limit=2",
    "internal/ui/overview",
    "agent/journal",
  ];
  for (const path of views) assert.match(JSON.stringify(await api.get(path)), /till/, path);
  assert.match(JSON.stringify(await api.get("coordinate/nodes")), /shop-2/);
}

async function checkPreparedQueries(api: Api): Promise<void> {
  const Service = { Service: "till", NodeMeta: { site: "shop" }, ServiceMeta: { tier: "a" } };
  const created = await api.expectStatus(200, "POST", "query", {
    Name: "tills",
    Service,
    DNS: { TTL: "1s" },
  });
  await api.expect("query/tills/execute?near=shop-3&limit=1", "Nodes.*.Node.Node", ["shop-2"]);
  await api.expectStatus(200, "POST", "query", {
    Name: "find-",
    Template: { Type: "name_prefix_match", Regexp: "^find-(.+)-(\\d)$" },
    Service: {
      ...Service,
      Service: `\${match(1)}`,
      Tags: [`v\${match((3 - 2) * 2)}`, `!\${name.suffix}`],
      Failover: { NearestN: 2 },
    },
  });
  await api.expect("query/find-till-1/explain", "Query.Service.Tags", ["v1", "!till-1"]);
  await api.expect("query/find-till-2/execute", "Nodes", []);
  await api.world.scheduler.sleep(1_000); // DNS reads are stale.
  const reply = await api.random.pick(api.world.agents).dns("find-till-1.query.consul", "A");
  assert.deepEqual(select(reply, "answers.*.data"), ["192.0.2.1"]);
  await api.delete(`query/${select(created, "ID")}`);
  await api.expectStatus(404, "GET", "query/tills/execute");
  assert.doesNotMatch(String(await api.get("query", "*.Name")), /tills/);
}

async function checkTransactions(api: Api): Promise<void> {
  const Node = "shop-4";
  const buildOps = (Verb: string): readonly object[] => [
    { Node: { Verb, Node: { Node, Address: "192.0.2.4" } } },
    { Service: { Verb, Node, Service: { ID: "till", Service: "till" } } },
    { Check: { Verb, Check: { Node, CheckID: "open", Name: "open", ServiceID: "till" } } },
  ];
  const failing = { KV: { Verb: "check-index", Key: "shop/missing", Index: 1 } };
  await api.expectStatus(409, "PUT", "txn", [...buildOps("set"), failing]);
  await api.expect("catalog/service/till", "*.Node", NODES);
  await api.put("txn", buildOps("cas"));
  await api.expectStatus(409, "PUT", "txn", buildOps("cas"));
  assert.equal(select(await api.put("txn", buildOps("get")), "Results.2.Check.Node"), Node);
  await api.put("txn", buildOps("delete").toReversed());
  await api.expect("catalog/service/till", "*.Node", NODES);
}

/** A session ends with its node. */
async function checkRemoval(api: Api): Promise<void> {
  const id = select(
    await api.put("session/create", { Node: "shop-1", NodeChecks: ["open"] }),
    "ID",
  );
  await api.expect("session/node/shop-1", "*.ID", [id]);
  for (const Node of NODES) await api.put("catalog/deregister", { Node });
  await api.expect(`session/info/${id}`, "", []);
  assert.ok(!String(await api.get("session/list", "*.ID")).includes(String(id)));
  await api.expect("health/service/till", "", []);
}
