import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import { type MethodName, RPC_METHODS } from "../../../../src/model/index.ts";
import { AclEnforcer } from "../../../../src/server/access/access.ts";
import { encodeCommand } from "../../../../src/server/state/index.ts";
import { NODE } from "../../../e2e/cluster/gate/guarded-server.ts";
import { buildRpcSample } from "../../../e2e/cluster/gate/rpc-samples.ts";
import { createAclStore, putPolicy, putToken } from "./acl-store.ts";

const DB_ID = "11111111-1111-4111-8111-111111111111";
const DB = { id: DB_ID, node: "db", address: "10.0.0.1", datacenter: "dc1" };
const TOKEN = "secret of caller";
/** The caller may write everything except the node, the service and the sessions named `db`. */
const RULES = ["node", "service", "session"]
  .map((kind) => `${kind}_prefix "" { policy = "write" }\n${kind} "db" { policy = "read" }`)
  .join("\n");

const buildService = (service: string, node = "db") =>
  ({ node, id: "instance", service, address: "", port: 1, kind: "" }) as never;

function createEnforcer(): AclEnforcer {
  const state = createAclStore([
    putPolicy("rules", RULES),
    putToken("caller", { policies: [{ id: "rules" }] }),
  ]);
  const service = {
    node: "db",
    ...{ id: "instance", service: "db", address: "", port: 1, kind: "", enableTagOverride: false },
    weights: { passing: 1, warning: 1 },
  };
  const body = { node: DB, skipNodeUpdate: false, service, checks: [] } as never;
  state.apply(state.lastIndex + 1, encodeCommand({ type: "catalog.register", body }));
  assert.ok(state.catalog.findInstance("db", "instance"));
  const settings = { enabled: true, defaultPolicy: "deny", needsKeyList: false, datacenter: "dc1" };
  return new AclEnforcer({ state, settings: settings as never, wall: () => 0 });
}

async function isAllowed(method: MethodName, fields: object): Promise<boolean> {
  const request = { ...fields, options: { datacenter: "", token: TOKEN } };
  const enforcer = createEnforcer();
  let hasRun = false;
  try {
    await enforcer.call(method, request as never, () => {
      hasRun = true;
      throw new KvorumError("conflict", "The handler has run");
    });
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
  }
  return hasRun;
}

/** Returns a method's sample request, with `name` for each node and service that it names. */
function buildSample(method: MethodName, name: string): object {
  const ids = { session: "s", query: "q", node: "n", task: "t" };
  const server = { address: "10.0.0.2", serverAddress: "10.0.0.2:8300" };
  const json = JSON.stringify(buildRpcSample(method, { ids, server }));
  return JSON.parse(json, (_, value) => (value === "web" || value === NODE ? name : value));
}

describe("a write that names a node or a service in another case", () => {
  // A configuration entry is a row of its own under each spelling.
  const methods = (Object.keys(RPC_METHODS) as MethodName[]).filter(
    (method) => !RPC_METHODS[method].isReadOnly && !method.startsWith("ConfigEntry"),
  );

  it("is authorized like one with the stored name, for every method [slow]", async () => {
    const guarded: MethodName[] = [];
    for (const method of methods) {
      const allows = (name: string) => isAllowed(method, buildSample(method, name));
      assert.equal(await allows("DB"), await allows("db"), method);
      if ((await allows("other")) && !(await allows("db"))) guarded.push(method);
    }
    for (const method of ["Catalog.Register", "Catalog.Deregister", "Session.Create"] as const)
      assert.ok(guarded.includes(method), method);
  });
});

describe("a write that would change the rows of a node or a service", () => {
  const register = (node: object, service?: object) => ({
    registration: { node, skipNodeUpdate: false, service, checks: [] },
  });
  const transact = (op: object) => ({ ops: [{ index: 0, verb: "set", ...op }] });
  const own = { ...DB, id: "", node: "own" };
  const cases: readonly (readonly [string, MethodName, (db: string, id: string) => object])[] = [
    ["registers under its ID", "Catalog.Register", (_, id) => register({ ...own, id })],
    [
      "registers under its ID as an agent",
      "Catalog.Register",
      (_, id) => ({ ...register({ ...own, id }), nodeToken: TOKEN }),
    ],
    [
      "registers a node that is named like its ID",
      "Catalog.Register",
      (_, id) => register({ ...DB, id, node: id }),
    ],
    [
      "registers a service, and changes only the case of the node",
      "Catalog.Register",
      (db, id) => register({ ...DB, id, node: db }, { id: "new", service: "own" }),
    ],
    [
      "registers an instance under another spelling",
      "Catalog.Register",
      (db) => register(own, buildService(db)),
    ],
    [
      "deregisters as an agent",
      "Catalog.Deregister",
      (node) => ({ node, serviceId: "", checkId: "", nodeToken: TOKEN }),
    ],
    [
      "sets a node with its ID",
      "Txn.Apply",
      (_, id) => transact({ kind: "node", node: { ...own, id } }),
    ],
    ...["set", "cas", "delete", "delete-cas"].flatMap(
      (verb) =>
        [
          [
            `has the verb ${verb} for a node`,
            "Txn.Apply",
            (node: string) => transact({ kind: "node", verb, node: { ...own, node } }),
          ],
          [
            `has the verb ${verb} for a node's check`,
            "Txn.Apply",
            (node: string) =>
              transact({ kind: "check", verb, check: { node, checkId: "c", serviceId: "" } }),
          ],
        ] as const,
    ),
    [
      "sets an instance under another spelling",
      "Txn.Apply",
      (db) => transact({ kind: "service", service: buildService(db, "own") }),
    ],
  ];
  for (const [action, method, build] of cases)
    it(`is denied if it ${action}`, async () => {
      assert.equal(await isAllowed(method, build("DB", DB_ID)), false);
      assert.equal(await isAllowed(method, build("OTHER", DB_ID.replaceAll("1", "2"))), true);
    });
});
