import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { dedupeEqualValues } from "../../../../src/lib/util/dedupe-values.ts";
import { decodeMsgpack, encodeMsgpack } from "../../../../src/lib/util/encoding/msgpack.ts";
import { RowEncoder } from "../../../../src/server/state/objects/trees.ts";
import { createSeededRandom } from "../../../support/numbers.ts";
import { Fixture, task } from "./swarm-fixture.ts";

const NAMES = ["a", "b", "__proto__", "ä"];
const LEAVES = [undefined, null, 0, 1.5, 2n ** 60n, "", "text", Buffer.of(1), Buffer.of(2)];

/** Generates rows that are often equal or differ only in field order. */
function* rows(seed: number): Generator<object> {
  const next = createSeededRandom(seed);
  const fields = (depth: number): object =>
    Object.fromEntries(
      Array.from({ length: next(4) }, () => [NAMES[next(NAMES.length)], value(depth)]),
    );
  const value = (depth: number): unknown => {
    const kind = depth === 0 ? 0 : next(3);
    if (kind === 0) return LEAVES[next(LEAVES.length)];
    return kind === 1 ? fields(depth - 1) : Array.from({ length: next(3) }, () => value(depth - 1));
  };
  for (let created = 0; created < 5_000; created++)
    yield decodeMsgpack(encodeMsgpack(fields(2))) as object;
}

describe("similar rows", () => {
  it("encode to the same bytes after equal values are deduplicated [slow]", () => {
    let previous: unknown;
    for (const row of rows(1)) {
      const bytes = encodeMsgpack([previous, row]);
      const shared = dedupeEqualValues(row, previous);
      assert.deepEqual(encodeMsgpack([previous, shared]), bytes);
      previous = shared;
    }
  });

  it("encode to the same bytes with RowEncoder as with encodeMsgpack", () => {
    const encoder = new RowEncoder("tasks");
    for (const row of rows(2))
      assert.deepEqual(Buffer.concat(encoder.encode(row)), encodeMsgpack(["tasks", row]));
  });

  it("share equal objects within a batch", () => {
    const fixture = new Fixture();
    fixture.write([task("a"), task("b")]);
    const [a, b] = fixture.store.workloads.list("tasks").value;
    assert.ok(a !== undefined && a.status === b?.status && a.networks === b.networks);
  });
});
