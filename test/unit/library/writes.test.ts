// Checks every write of the library: it either uses each part of its input, or sends nothing.
import assert from "node:assert/strict";
import { createServer } from "node:http";
import { after, before, describe, it } from "node:test";
import { Client, type KvOperation } from "../../../src/index.ts";
import { listenOnFreePort } from "../../support/listening.ts";

interface Sample {
  /** Valid arguments. Each object among them is a set of options, or names the target. */
  readonly args: readonly unknown[];
  /** The position of a definition, which the agent validates by the rules of its HTTP API. */
  readonly definition?: number;
  /** Whether the first argument is a name. */
  readonly isNamed?: boolean;
  /** The fields of the last argument that narrow the write. */
  readonly conditions?: readonly string[];
}

const named = (...args: readonly unknown[]): Sample => ({ args: ["a/", ...args], isNamed: true });
const defined = (definition: object): Sample => ({ args: [definition, {}], definition: 0 });
const PLAN = { prefix: "a/", changes: [{ action: "delete", entry: { key: "a" }, key: "a" }] };

const WRITES: Readonly<Record<string, Sample>> = {
  elect: named({}),
  lock: named({}),
  tryLock: named({}),
  proclaim: { args: [{ key: "a", session: "id" }, "value", {}], definition: 0 },
  register: defined({ Name: "a" }),
  transaction: { args: [[{ verb: "delete", key: "a" }], {}] },
  update: { args: [(keys: { delete(key: string): void }) => keys.delete("a"), {}] },
  "kv.put": { ...named("value", {}), conditions: ["cas", "acquire", "release"] },
  "kv.putIndexed": { ...named("value", {}, {}), conditions: ["cas"] },
  "kv.delete": { ...named({ recurse: true }), conditions: ["cas"] },
  "kv.deleteIndexed": { ...named({}, {}), conditions: ["cas"] },
  "history.planApply": named(new Map(), { prune: true }),
  "history.planRestore": named(1, {}),
  "history.planUndo": named({}),
  "history.restore": defined({ ...PLAN, purged: [] }),
  "history.retain": named({}),
  "history.stopRetaining": named({}),
  "history.purge": named({ recurse: true }),
  "agent.registerService": defined({ Name: "a" }),
  "agent.deregisterService": named({}),
  "agent.registerCheck": defined({ Name: "a" }),
  "agent.deregisterCheck": named({}),
  "agent.updateCheck": { ...named({ Status: "passing" }, {}), definition: 1 },
  "agent.setMaintenance": { args: [true, {}], conditions: ["serviceId"] },
  "catalog.register": defined({ Node: "a", Address: "a" }),
  "catalog.registerExternal": { args: [{ Name: "a", Address: "a", Port: 1 }, {}] },
  "catalog.deregister": { args: [{ Node: "a" }], conditions: ["Node", "ServiceID", "CheckID"] },
  "sessions.create": defined({}),
  "sessions.renew": named({}),
  "sessions.destroy": named({}),
  "events.fire": { ...named("", {}), conditions: ["node", "service", "tag"] },
  "workloads.plan": { args: [{ compose: "" }, {}] },
  "workloads.deploy": { args: [{ compose: "" }], conditions: ["name"] },
  "workloads.remove": named({}),
};

const READS = [
  /^(health|status)\./,
  /\.(get|list\w*|keys\w*|stream\w+|expiry|versions|checkWriteAccess)$/,
  /\.(members|services?|checks|datacenters|nodes?|tasks)$/,
  /^(resolve|listWatchers|watch\w*|mirror\w*|withToken)$/,
];

/** Returns the methods of the client and of its APIs, without those that send raw requests. */
function listMethods(client: Client): ReadonlyMap<string, (...args: unknown[]) => unknown> {
  const owners = [["", client], ...Object.entries(client).map(([name, api]) => [`${name}.`, api])];
  const methods = new Map();
  for (const [prefix, owner] of owners) {
    const prototype = Object.getPrototypeOf(owner ?? {});
    if (!/^(Client|\w+Client|\w+Api)$/.test(prototype.constructor.name)) continue;
    for (const name of Object.getOwnPropertyNames(prototype))
      if (name !== "constructor") methods.set(prefix + name, owner[name].bind(owner));
  }
  return methods;
}

describe("a write of the library", () => {
  let client: Client;
  let requestCount = 0;
  const server = createServer((_, response) => {
    requestCount++;
    response.writeHead(403).end();
  });
  before(async () => {
    client = new Client({ address: await listenOnFreePort(server) });
  });
  after(() => {
    client[Symbol.dispose]();
    server.close().closeAllConnections();
  });

  async function call(name: string, args: readonly unknown[]): Promise<unknown> {
    requestCount = 0;
    return listMethods(client).get(name)?.(...args);
  }

  async function assertRefused(name: string, args: readonly unknown[]): Promise<void> {
    const label = `${name} ${JSON.stringify(args)}`;
    await assert.rejects(call(name, args), { code: "bad-request" }, label);
    assert.equal(requestCount, 0, label);
  }

  const replace = (args: readonly unknown[], position: number, value: unknown): unknown[] =>
    args.map((arg, at) => (at === position ? value : arg));

  it("has a sample, which reaches the agent", async () => {
    const names = [...listMethods(client).keys()];
    const writes = names.filter((name) => !READS.some((pattern) => pattern.test(name)));
    assert.deepEqual(writes.sort(), Object.keys(WRITES).sort());
    for (const [name, { args }] of Object.entries(WRITES)) {
      await assert.rejects(call(name, args), /403/, name);
      assert.ok(requestCount > 0, name);
    }
  });

  it("refuses an unknown option", async () => {
    for (const [name, { args, definition }] of Object.entries(WRITES))
      for (const [at, arg] of args.entries())
        if (at !== definition && arg?.constructor === Object)
          await assertRefused(name, replace(args, at, { ...arg, modifyIndex: 1 }));
  });

  it("deletes under the prefix / only with the option all, which no other prefix takes", async () => {
    for (const name of ["kv.delete", "kv.deleteIndexed", "history.purge"]) {
      for (const root of ["/", "//"]) await assertRefused(name, [root, { recurse: true }]);
      await assertRefused(name, ["a/", { recurse: true, all: true }]);
      await assert.rejects(call(name, ["/", { recurse: true, all: true }]), /403/, name);
    }
  });

  it("refuses an empty name", async () => {
    for (const [name, { args, isNamed }] of Object.entries(WRITES))
      for (const empty of isNamed ? ["", undefined] : [])
        await assertRefused(name, replace(args, 0, empty));
  });

  it("refuses a condition that is present without a value", async () => {
    for (const [name, { args, conditions = [] }] of Object.entries(WRITES))
      for (const condition of conditions)
        for (const empty of [undefined, null, ""]) {
          const options = { ...(args.at(-1) as object), [condition]: empty };
          await assertRefused(name, replace(args, args.length - 1, options));
        }
  });

  it("refuses an option that belongs to another kind of write", async () => {
    await assertRefused("kv.put", ["a", "", { recurse: true }]);
    for (const name of ["acquire", "release", "flags", "expiresAfter"])
      await assertRefused("kv.delete", ["a", { [name]: "1" }]);
    await assertRefused("events.fire", ["a", "", { idempotencyKey: "a" }]);
    await assertRefused("workloads.remove", ["a", { datacenter: "dc2" }]);
    await assertRefused("catalog.deregister", [{ Node: "a", ServiceID: "a", CheckID: "a" }]);
  });

  it("refuses a step of a transaction that has a condition which its verb ignores", async () => {
    const conditions: Record<KvOperation["verb"], "index" | "session" | undefined> = {
      get: undefined,
      "get-or-empty": undefined,
      "get-tree": undefined,
      "check-not-exists": undefined,
      "check-index": "index",
      "check-session": "session",
      set: undefined,
      cas: "index",
      lock: "session",
      unlock: "session",
      delete: undefined,
      "delete-cas": "index",
      "delete-tree": undefined,
    };
    for (const [verb, own] of Object.entries(conditions)) {
      const step = { verb, key: "a", ...(own && { [own]: "1" }) };
      await assert.rejects(call("transaction", [[step]]), /403/, verb);
      if (verb !== "get-tree") await assertRefused("transaction", [[{ ...step, key: "" }]]);
      for (const field of ["index", "session"])
        await assertRefused("transaction", [[{ ...step, [field]: field === own ? undefined : 1 }]]);
    }
  });

  it("takes a name for a bare prefix only if the caller says so", async () => {
    await assertRefused("history.planRestore", ["shop", 1]);
    await assertRefused("history.planApply", ["shop", new Map(), { prune: true }]);
    await assert.rejects(call("history.planRestore", ["shop", 1, { recurse: true }]), /403/);
  });
});
