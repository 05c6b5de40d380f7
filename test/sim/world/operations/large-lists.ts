import assert from "node:assert/strict";
import { type Api, defineScenario, select } from "../api.ts";

/** With their padding, this many rows fill several pages. */
const ROWS = 640;
const OPS_PER_TRANSACTION = 64;
const NAMES = Array.from({ length: ROWS }, (_, at) => `bulk-${String(at).padStart(4, "0")}`);

/** Reads lists that servers stream in pages, which must be complete and in order. */
export const largeListsFeature = defineScenario(
  { name: "large-lists", share: 0.06, excludes: ["workloads"] },
  checkKeys,
  checkCatalog,
);

async function applyAll(api: Api, ops: readonly object[]): Promise<void> {
  for (let at = 0; at < ops.length; at += OPS_PER_TRANSACTION)
    await api.put("txn", ops.slice(at, at + OPS_PER_TRANSACTION));
}

async function checkKeys(api: Api): Promise<void> {
  const Value = btoa("x".repeat(2_000));
  await applyAll(
    api,
    NAMES.map((Key) => ({ KV: { Verb: "set", Key, Value } })),
  );
  await Promise.all([
    api.expect("kv/bulk-?recurse", "*.Key", NAMES),
    api.expect("kv/bulk-?recurse&consistent", "*.Key", NAMES),
    api.expect("kv/bulk-?keys&separator=/", "", NAMES),
  ]);
  const read = { KV: { Verb: "get-tree", Key: "bulk-" } };
  for (const ops of [[read], [read, { KV: { Verb: "delete-tree", Key: "bulk-" } }]])
    assert.deepEqual(select(await api.put("txn", ops), "Results.*.KV.Key"), NAMES);
  await api.expectStatus(404, "GET", "kv/bulk-?keys");
}

async function checkCatalog(api: Api): Promise<void> {
  const Node = "bulk";
  const Notes = "x".repeat(400);
  await api.put("catalog/register", { Node, Address: "192.0.2.8" });
  const ops = NAMES.flatMap((ID) => [
    {
      Service: {
        Verb: "set",
        Node,
        Service: { ID, Service: "bulk", Tags: ["a"], Meta: { Notes } },
      },
    },
    {
      Check: {
        Verb: "set",
        Check: { Node, CheckID: ID, Name: ID, ServiceID: ID, Status: "passing", Notes },
      },
    },
  ]);
  await applyAll(api, ops);
  await Promise.all([
    api.expect("catalog/service/bulk?near=_agent", "*.ServiceID", NAMES),
    api.expect("catalog/node-services/bulk", "Services.*.ID", NAMES),
    api.expect("catalog/services", "bulk", ["a"]),
    api.expect("health/service/bulk?passing", "*.Service.ID", NAMES),
    api.expect("health/checks/bulk", "*.CheckID", NAMES),
    api.expect("health/node/bulk", "*.CheckID", NAMES),
    api.expect("health/state/passing?filter=Node==bulk", "*.CheckID", NAMES),
    api.expect("internal/ui/nodes?filter=Node==bulk", "0.Services.*.ID", NAMES),
  ]);
  await api.put("catalog/deregister", { Node });
  await api.expect("health/service/bulk", "", []);
}
