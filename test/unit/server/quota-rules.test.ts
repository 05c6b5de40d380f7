import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { setImmediate } from "node:timers/promises";
import { utf8ToByteString } from "../../../src/lib/util/byte-string.ts";
import {
  DATA_WRITE,
  type KvWriteOp,
  labelUpkeep,
  SAFE_TO_REPEAT,
  type WriteLabel,
} from "../../../src/model/index.ts";
import { propose } from "../../../src/server/context.ts";
import { listQuotaProblems } from "../../../src/server/quota/problems.ts";
import { measureKvEntry } from "../../../src/server/state/index.ts";
import { seeded } from "../workloads/orchestrator/support/fake-swarm.ts";
import { Bench, QUOTA_BYTES, RESERVE_BYTES, set } from "./quota-bench.ts";
import { key } from "./state/harness.ts";

const SEEDS = Number(process.env["SEEDS"] ?? 3);
const PREFIX_BYTES = 100_000;

const put = (name: string, size: number) => set(name, "x".repeat(size));
const remove = (name: string) => ({ verb: "delete", key: key(name) }) as const;
const txn = (...ops: KvWriteOp[]) => ({ ops: ops.map((op) => ({ kind: "kv", op }) as const) });

function createBench(kvPrefixQuotaBytes: Record<string, number> = { "app/": PREFIX_BYTES }): Bench {
  const bench = new Bench();
  bench.quota.configure({ storeQuotaBytes: QUOTA_BYTES, kvPrefixQuotaBytes });
  return bench;
}

describe("the quota's rules", () => {
  for (let seed = 1; seed <= SEEDS; seed++)
    it(`hold for random writes with seed ${seed} [slow]`, async () => {
      await using bench = createBench();
      const random = seeded(seed);
      const { rows } = bench.harness.store.tables.kv;
      const outcomes = new Set<string>();
      bench.fill(QUOTA_BYTES * 0.6);
      for (let step = 0; step < 400; step++) {
        const owner = ["app", "other", "a", "b"][random.int(4)] ?? "";
        const label = owner.length === 1 ? labelUpkeep("workloads", owner) : DATA_WRITE;
        const name = `${owner}/${random.int(60)}`;
        const op = random.int(6) === 0 ? remove(name) : put(name, random.int(40_000));
        const added = ("value" in op ? measureKvEntry(name, op) : 0) - rows.bytesAt(name);
        const fitsPrefix = owner !== "app" || rows.bytesUnder("app/") + added <= PREFIX_BYTES;
        const fits = fitsPrefix && bench.sizeBytes + added <= QUOTA_BYTES;
        const passed = await (random.int(2) === 0
          ? bench.submit("kv.write", op, label)
          : bench.submit("txn", txn(op), [label]));
        if (added <= 0 || fits) assert.ok(passed, `step ${step}`);
        else if (label === DATA_WRITE) assert.ok(!passed, `step ${step}`);
        outcomes.add(`${label.class} ${passed}`);
        assert.ok(bench.sizeBytes <= QUOTA_BYTES + RESERVE_BYTES / 2, `step ${step}`);
        assert.ok(bench.admits("kv.write", put("new", 4000), labelUpkeep("workloads", "quiet")));
      }
      assert.equal(outcomes.size, 4);
    });

  async function flood(bench: Bench, label: WriteLabel): Promise<void> {
    const writes = Array.from({ length: 40 }, (_, at) => put(`${label.caller}/${at}`, 10_000));
    await Promise.all(writes.map((write) => bench.submit("kv.write", write, label)));
  }

  it("leave half of the reserve when many callers of one purpose flood it at once", async () => {
    await using bench = createBench();
    bench.fill(QUOTA_BYTES);
    await Promise.all(
      [..."abcdef"].map((node) => flood(bench, labelUpkeep("registrations", node))),
    );
    const used = (bench.sizeBytes - QUOTA_BYTES) / RESERVE_BYTES;
    assert.ok(used > 0.45 && used <= 0.5, `${used}`);
  });

  it("return the share of deleted rows to their caller, and not to a flooding one", async () => {
    await using bench = createBench();
    bench.fill(QUOTA_BYTES);
    const greedy = labelUpkeep("elections", "greedy");
    await flood(bench, greedy);
    for (let round = 0; round < 60; round++) {
      const label = labelUpkeep("elections", "steady");
      assert.ok(await bench.submit("kv.write", put(`lock/${round}`, 10_000), label));
      bench.harness.write(remove(`lock/${round}`));
      assert.equal(bench.admits("kv.write", put("more", 10_000), greedy), false);
    }
  });
});

describe("the quota of a key prefix", () => {
  it("counts existing keys, names the prefix in a refusal, and ends with its setting", async () => {
    await using bench = createBench({ "é/": 9000, "é/a/": 1000 });
    bench.harness.write({ ...put("", 900), key: utf8ToByteString("é/a/old") });
    const write = (name: string, size: number) =>
      propose(
        bench.context,
        "kv.write",
        { ...put("", size), key: utf8ToByteString(name) },
        SAFE_TO_REPEAT,
      );
    await assert.rejects(write("é/a/new", 1), { code: "quota", message: /"é\/a\/" hold 1100 of/ });
    await assert.rejects(write("é/b", 8000), /under "é\/"/);
    await write("é/b", 7000);
    assert.equal(bench.quota.memory.getStatus().level, "ok");
    bench.quota.configure({ kvPrefixQuotaBytes: { "é/": 0 } });
    await write("é/a/new", 9000);
  });

  it("is a problem while the prefix is nearly full", async () => {
    await using bench = createBench();
    bench.harness.write(put("app/a", PREFIX_BYTES * 0.9));
    assert.match(listQuotaProblems(bench.quota)[0]?.Message ?? "", /keys under "app\/"/);
    bench.harness.write(put("app/a", PREFIX_BYTES * 0.7));
    assert.deepEqual(listQuotaProblems(bench.quota), []);
  });

  it("counts writes in flight", async () => {
    await using bench = createBench();
    const writes = [..."abc"].map((name) => bench.submit("kv.write", put(`app/${name}`, 40_000)));
    assert.deepEqual(await Promise.all(writes), [true, true, false]);
  });

  it("judges a transaction by its net growth under the prefix", async () => {
    await using bench = createBench();
    const submit = (...ops: KvWriteOp[]) => bench.submit("txn", txn(...ops));
    assert.equal(await submit(put("app/a", 60_000), put("app/b", 60_000)), false);
    assert.equal(await submit(put("app/a", 60_000)), true);
    assert.equal(await submit(remove("app/a"), put("app/b", 70_000), put("out", 90_000)), true);
    assert.equal(await submit(remove("out"), put("app/c", 60_000)), false);
  });

  it("refuses an overwrite that would undo the deletion of a transaction in flight", async () => {
    await using bench = createBench();
    bench.harness.write(put("app/a", 60_000));
    const overwrite = setImmediate().then(() => bench.submit("kv.write", put("app/a", 60_000)));
    const move = bench.submit("txn", txn(remove("app/a"), put("app/b", 60_000)));
    assert.deepEqual([await move, await overwrite], [true, false]);
  });

  it("lets elections continue under a full prefix", async () => {
    await using bench = createBench();
    bench.harness.write(put("app/a", PREFIX_BYTES));
    assert.ok(bench.admits("kv.write", put("app/lock", 10), labelUpkeep("elections", "token")));
  });
});
