import assert from "node:assert/strict";
import { after, before, describe, it, type TestContext } from "node:test";
import { ReplyReader, ReplyWriter } from "../../../../src/cluster/rpc/replies.ts";
import { TickBudget } from "../../../../src/lib/platform/index.ts";
import { LIST_BUDGET_MS } from "../../../../src/lib/platform/limits.ts";
import type { ByteString } from "../../../../src/lib/util/byte-string.ts";
import type { ReadOptions } from "../../../../src/model/index.ts";
import { KvReader } from "../../../../src/server/state/tables/kv-reader.ts";
import { READ } from "../cluster.ts";
import { KEYS } from "./classes.ts";
import { keyName, LargeCluster, ROOT, RowCounter } from "./large-cluster.ts";

const LISTS = 24;
const KEYS_PER_LIST = 100;

describe("a burst of lists that are too small to be streamed [slow]", () => {
  let cluster: LargeCluster;
  before(async () => {
    cluster = await LargeCluster.start();
    for (let at = 0; at < LISTS * KEYS_PER_LIST; at++) cluster.putKey(keyName(at), "x".repeat(200));
  });
  after(() => cluster[Symbol.asyncDispose]());

  /** Makes each call of a method use up a tick's budget, and counts the calls in each turn. */
  function slowDown(t: TestContext, target: object, method: string): RowCounter {
    const counter = new RowCounter();
    // The cluster's clock stands still within a tick, so give the budgets the real time.
    const { hasTime } = TickBudget.prototype;
    t.mock.method(TickBudget.prototype, "hasTime", function (this: TickBudget) {
      return hasTime.call(this, performance.now());
    });
    const original = Reflect.get(target, method);
    t.mock.method(
      target as Record<string, () => unknown>,
      method,
      function (this: object, ...args: unknown[]) {
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, LIST_BUDGET_MS);
        return original.apply(this, counter.observe({ args }, "args").args);
      },
    );
    return counter;
  }

  async function list(
    server: "leader" | "follower",
    prefix: string,
    overrides?: Partial<ReadOptions>,
  ) {
    const { backend } = server === "leader" ? cluster.servers.leader : cluster.follower;
    const options = { ...READ, token: ROOT, ...overrides };
    return (await backend.call("KV.List", { prefix: prefix as ByteString, options })).value;
  }

  async function listAll(
    server: "leader" | "follower",
    overrides?: Partial<ReadOptions>,
  ): Promise<void> {
    const firstKeys = Array.from({ length: LISTS }, (_, at) => keyName(at * KEYS_PER_LIST));
    const lists = firstKeys.map((key) => list(server, key.slice(0, "k/000".length), overrides));
    assert.deepEqual(
      (await Promise.all(lists)).map((rows) => [rows[0]?.key, rows.length]),
      firstKeys.map((key) => [key, KEYS_PER_LIST]),
    );
  }

  for (const [step, target, method, server, consistency] of [
    ["read by the leader", KvReader.prototype, "list", "leader", "default"],
    ["read from stale state", KvReader.prototype, "list", "leader", "stale"],
    ["read after a quorum check", KvReader.prototype, "list", "leader", "consistent"],
    ["read for a follower", KvReader.prototype, "list", "follower", "default"],
    ["encoded", ReplyWriter.prototype, "write", "follower", "default"],
    ["decoded", ReplyReader.prototype, "read", "follower", "default"],
  ] as const)
    it(`is ${step} over several ticks`, async (t) => {
      using counter = slowDown(t, target, method);
      await listAll(server, { consistency });
      assert.ok(counter.total >= LISTS);
      assert.ok(counter.maxPerTurn <= LISTS / 3, `${counter.maxPerTurn} lists in one turn`);
    });

  for (const server of ["leader", "follower"] as const)
    it(`is read over several ticks when blocking queries reconnect to a ${server}`, async (t) => {
      using counter = slowDown(t, KvReader.prototype, "list");
      await listAll(server, { minIndex: 1 });
      assert.ok(counter.maxPerTurn <= LISTS / 3, `${counter.maxPerTurn} lists in one turn`);
    });

  for (const server of ["leader", "follower"] as const)
    it(`lets other prefixes and methods overtake it through a ${server}`, async (t) => {
      const burstSize = 120;
      using counter = slowDown(t, KvReader.prototype, "list");
      const { backend } = server === "leader" ? cluster.servers.leader : cluster.follower;
      const options = { ...READ, token: ROOT };
      const burst = Array.from({ length: burstSize }, (_, at) => list(server, keyName(at)));
      await Promise.all([list(server, "vault/"), backend.call("Session.List", { options })]);
      const readFirst = counter.total;
      await Promise.all(burst);
      assert.ok(readFirst < burstSize / 2, `${readFirst} lists were read first`);
    });

  it("loses no page of a large list whose first page waits to be decoded", async (t) => {
    using _counter = slowDown(t, ReplyReader.prototype, "read");
    const [, rows] = await Promise.all([listAll("follower"), list("follower", "k/")]);
    assert.equal(rows.length, KEYS);
  });
});
