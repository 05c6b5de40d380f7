import assert from "node:assert/strict";
import { type Api, defineScenario, select } from "../api.ts";

const RULES = ["key", "service", "node", "query", "event", "session"]
  .map((resource) => `${resource}_prefix "public" { policy = "write" }`)
  .join("\n");
/** Agents cache a token's permissions for 30 seconds. */
const REVOKED_WITHIN_MS = 35_000;

/** Lists that contain both the public and the classified objects. */
const LISTS = [
  "kv/?keys",
  "kv/?recurse",
  "catalog/nodes",
  "catalog/services",
  "health/state/any",
  "health/services",
  "health/problems",
  "session/list",
  "query",
  "config/service-defaults",
  "internal/ui/nodes",
  "internal/ui/services",
  "internal/ui/overview",
  "agent/journal",
];

const PRIVILEGED_READS = [
  "acl/tokens",
  "acl/policies",
  "acl/roles",
  "acl/auth-methods",
  "snapshot",
  "notify",
  "operator/raft/configuration",
  "operator/autopilot/configuration",
  "operator/autopilot/health",
  "operator/usage",
  "kv/classified",
  "config/service-defaults/classified",
];

/** Checks that a token can write and see exactly what its policy grants, until that is deleted. */
export const accessFeature = defineScenario(
  { name: "access", share: 0.3, requires: ["acls"] },
  checkLimitedToken,
  checkTokenLifecycle,
);

function listWrites(
  name: string,
): readonly (readonly [method: string, path: string, body: unknown])[] {
  const Service = { ID: name, Service: name };
  const Check = { Node: name, CheckID: name, Name: name, ServiceID: name, Status: "critical" };
  return [
    ["PUT", `kv/${name}`, "value"],
    ["PUT", "catalog/register", { Node: name, Address: "192.0.2.7", Service, Check }],
    ["PUT", "session/create", { Node: name, Checks: [] }],
    ["POST", "query", { Name: name, Service: { Service: name } }],
    ["PUT", "config", { Kind: "service-defaults", Name: name }],
    ["PUT", `event/fire/${name}`, ""],
    [
      "PUT",
      "txn",
      [
        { KV: { Verb: "get", Key: name } },
        { Service: { Verb: "set", Node: name, Service } },
        { Check: { Verb: "set", Check } },
      ],
    ],
  ];
}

async function checkLimitedToken(api: Api): Promise<void> {
  const limited = await api.withRules("public", RULES);
  for (const write of listWrites("public")) await limited.expectStatus(200, ...write);
  for (const [method, path, body] of listWrites("classified")) {
    await limited.expectStatus(path === "txn" ? 409 : 403, method, path, body);
    await api.expectStatus(200, method, path, body);
  }
  await api.world.scheduler.sleep(2_000); // Each server has its own journal and overview.
  for (const path of LISTS) {
    const text = JSON.stringify(await limited.get(path));
    assert.match(text, /public/, `${path} hides a readable object`);
    assert.doesNotMatch(text, /classified/, `${path} shows an unreadable object`);
  }
  for (const path of [
    "catalog/service",
    "health/service",
    "health/checks",
    "health/node",
    "session/node",
  ]) {
    await limited.expect(`${path}/public`, "length", 1);
    await limited.expect(`${path}/classified`, "length", 0);
  }
  for (const path of PRIVILEGED_READS) await limited.expectStatus(403, "GET", path);
  await limited.expect("query/classified/execute", "Nodes", []);
  await limited.expectStatus(403, "PUT", "catalog/deregister", { Node: "classified" });
  await limited.put("catalog/deregister", { Node: "public", ServiceID: "public" });
  await limited.delete("config/service-defaults/public");
  await api.expectStatus(404, "GET", "config/service-defaults/public");
  await api.delete(`acl/policy/${await api.get("acl/policy/name/public", "ID")}`);
  await limited.expect("catalog/nodes", "", [], REVOKED_WITHIN_MS);
}

async function checkTokenLifecycle(api: Api): Promise<void> {
  const role = await api.put("acl/role", {
    Name: "reader",
    ServiceIdentities: [{ ServiceName: "reader" }],
    NodeIdentities: [{ NodeName: "reader", Datacenter: "dc1" }],
    TemplatedPolicies: [{ TemplateName: "builtin/dns" }],
  });
  const token = await api.put("acl/token", { Roles: [{ Name: "reader" }], ExpirationTTL: "10h" });
  const clone = await api.put(`acl/token/${select(token, "AccessorID")}/clone`, {});
  const reader = api.withToken(String(select(clone, "SecretID")));
  await reader.expect("acl/token/self", "Roles.*.Name", ["reader"]);
  await reader.expect("catalog/service/classified", "length", 1);
  await api.delete(`acl/token/${select(token, "AccessorID")}`);
  await api.expect(`acl/tokens?role=${select(role, "ID")}`, "*.AccessorID", [
    select(clone, "AccessorID"),
  ]);
  await api.delete(`acl/role/${select(role, "ID")}`);
  await reader.expect("catalog/service/classified", "", [], REVOKED_WITHIN_MS);
  const legacy = await api.put("acl/create", {
    Name: "old",
    Rules: 'key "class" { policy = "read" }',
  });
  await api.withToken(String(select(legacy, "ID"))).expect("kv/classified", "length", 1);
  await api.expectStatus(403, "PUT", "acl/bootstrap");
}
