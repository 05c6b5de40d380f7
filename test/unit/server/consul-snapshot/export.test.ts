import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { asLogIndex, asTerm } from "../../../../src/lib/util/ids.ts";
import { buildConfigEntry } from "../../../../src/model/index.ts";
import {
  ConsulStateConverter,
  exportConsulSnapshot,
} from "../../../../src/server/consul-snapshot/index.ts";
import { streamArchiveState, writeArchive } from "../../../../src/server/snapshot-archive/index.ts";
import { StateStore } from "../../../../src/server/state/index.ts";
import { createSeededRandom } from "../../../support/numbers.ts";
import { key, StoreHarness } from "../state/harness.ts";

/** Exports a store to Consul's format, and imports the result. */
async function copyThroughConsulFormat(store: StateStore) {
  const state = Buffer.concat([...store.snapshot().chunks()]);
  const index = asLogIndex(store.lastIndex);
  const meta = {
    index,
    term: asTerm(1),
    configuration: { servers: [] },
    configurationIndex: index,
  };
  const archive = writeArchive({ meta, id: "1", sizeBytes: state.length, chunks: [state] });
  const { chunks, losses } = await exportConsulSnapshot(archive);
  const converted: Uint8Array[] = [];
  const header = await streamArchiveState(chunks, async (records) => {
    for await (const chunk of new ConsulStateConverter(index).convert(records))
      if (chunk.length > 0) converted.push(chunk);
  });
  assert.equal(header.stateFormat, undefined);
  const copy = new StateStore({ pause: async () => {} });
  await copy.restore(async () => converted.shift() ?? Buffer.of(), { index });
  return { tables: copy.tables, warnings: losses.map(({ message }) => message) };
}

describe("exporting a snapshot for Consul", () => {
  for (const seed of [1, 2, 3])
    it(`keeps the keys, locks, tombstones and indexes of a random store (seed ${seed})`, async () => {
      const random = createSeededRandom(seed);
      const harness = new StoreHarness();
      harness.node();
      harness.session({ nodeChecks: [] });
      for (let step = 0; step < 200; step++) {
        const name = `ключ/${random(40)}`;
        if (random(4) === 0) harness.remove(name);
        else if (random(3) === 0) harness.lock(name);
        else harness.set(name, "é".repeat(random(40)), 2n ** BigInt(random(65)) - 1n);
      }
      const source = harness.store.tables;
      const { tables, warnings } = await copyThroughConsulFormat(harness.store);
      for (const name of ["kv", "tombstones", "sessions"] as const)
        assert.deepEqual([...tables[name].rows.entries()], [...source[name].rows.entries()]);
      assert.equal(tables.indexOf("kvs"), source.indexOf("kvs"));
      assert.deepEqual(warnings, []);
    });

  it("lists the data that Consul cannot store", async () => {
    const harness = new StoreHarness();
    const { kv, objects, tombstones } = harness.store.tables;
    harness.set("a");
    kv.put({ ...(kv.rows.get(key("a")) ?? assert.fail()), expiresAfterMs: 1000 });
    tombstones.rows.set("", 1);
    const entry = buildConfigEntry("service-defaults", "web", { Protocol: 5 });
    const stamps = { createIndex: 1, modifyIndex: 1, createdAt: 1, updatedAt: 1 };
    objects.put("configEntries", { ...entry, ...stamps });
    const { tables, warnings } = await copyThroughConsulFormat(harness.store);
    assert.match(warnings.join("\n"), /^Left out 1 expiry.*\nLeft out 1 config.*defaults\/web/);
    assert.deepEqual([tables.kv.rows.size, tables.tombstones.rows.size], [1, 0]);
    assert.equal(tables.objects.rows.configEntries.size, 0);
  });
});
