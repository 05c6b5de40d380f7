import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { queryKeyring } from "../../../../src/agent/discovery/index.ts";
import type {
  GossipService,
  KeyQueryResult,
  PoolMember,
} from "../../../../src/cluster/gossip/index.ts";
import { KvorumError } from "../../../../src/lib/util/errors.ts";

const RESULT: KeyQueryResult = {
  nodes: 2,
  responseCount: 2,
  errors: 0,
  messages: new Map(),
  keys: new Map(),
  primaryKeys: new Map(),
};
const KEY = new Uint8Array(16);
const QUERY = {
  operation: "list",
  key: new Uint8Array(),
  relayFactor: 2,
  wan: true,
  datacenter: "dc1",
} as const;
const RANGE = { min: 1, max: 5, current: 2 };

function member(name: string, status: PoolMember["status"]): PoolMember {
  return {
    name,
    ip: "10.0.0.1",
    port: 8301,
    tags: new Map(),
    status,
    protocol: RANGE,
    delegate: RANGE,
    goneSinceMs: undefined,
  };
}

/** Creates a fake pool that returns a fixed result and records its calls. */
function pool(result: Partial<KeyQueryResult> | Error, encrypted = true) {
  const requested: unknown[] = [];
  const response =
    (verb: string) =>
    async (...asks: readonly unknown[]) => {
      requested.push([verb, ...asks]);
      if (result instanceof Error) throw result;
      return { ...RESULT, ...result };
    };
  const keys: GossipService["keys"] = {
    list: response("list"),
    install: response("install"),
    use: response("use"),
    remove: response("remove"),
  };
  return {
    asked: requested,
    encrypted,
    keys,
    members: () => [member("a", "alive"), member("b", "alive"), member("c", "failed")],
  };
}

describe("queryKeyring", () => {
  it("lists the members' keys", async () => {
    const of = pool({ keys: new Map([["K", 2]]), primaryKeys: new Map([["K", 1]]) });
    assert.deepEqual(await queryKeyring(of, QUERY), {
      wan: true,
      datacenter: "dc1",
      segment: "",
      messages: {},
      keys: { K: 2 },
      primaryKeys: { K: 1 },
      nodes: 2,
      error: "",
    });
    assert.deepEqual(of.asked, [["list", { relayFactor: 2 }]]);
  });

  it("passes the key to install, use and remove", async () => {
    for (const operation of ["install", "use", "remove"] as const) {
      const of = pool({});
      assert.equal((await queryKeyring(of, { ...QUERY, operation, key: KEY })).error, "");
      assert.deepEqual(of.asked, [[operation, KEY, { relayFactor: 2 }]]);
    }
  });

  it("reports how many members failed or did not respond", async () => {
    const refused = await queryKeyring(pool({ errors: 1, messages: new Map([["b", "no"]]) }), {
      ...QUERY,
      operation: "use",
      key: KEY,
    });
    assert.deepEqual(
      [refused.error, refused.messages],
      ["1/2 nodes reported failure", { b: "no" }],
    );
    assert.equal(
      (await queryKeyring(pool({ responseCount: 1 }), QUERY)).error,
      "1/2 nodes reported success",
    );
  });

  it("rejects a key of invalid size without querying the members", async () => {
    const of = pool({});
    const { error, messages } = await queryKeyring(of, {
      ...QUERY,
      operation: "install",
      key: new Uint8Array(3),
    });
    assert.equal(error, "2/2 nodes reported failure");
    assert.deepEqual(messages, {
      a: "key size must be 16, 24 or 32 bytes",
      b: "key size must be 16, 24 or 32 bytes",
    });
    assert.deepEqual(of.asked, []);
  });

  it("replaces an invalid key with a placeholder when gossip encryption is disabled", async () => {
    const of = pool({ errors: 2 }, false);
    await queryKeyring(of, { ...QUERY, operation: "install", key: new Uint8Array(3) });
    assert.deepEqual(of.asked, [["install", new Uint8Array(16), { relayFactor: 2 }]]);
  });

  it("reports the error when the pool cannot be queried", async () => {
    const { error, nodes } = await queryKeyring(
      pool(new KvorumError("unavailable", "closed")),
      QUERY,
    );
    assert.deepEqual([error, nodes], ["closed", 2]);
  });
});
