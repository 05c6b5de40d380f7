import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { type JsonValue, writeJson, writeLargeJson } from "../../../../../src/lib/util/json.ts";
import { respondWithList } from "../../../../../src/workloads/api/docker/swarm/list.ts";
import type { SwarmReadContext } from "../../../../../src/workloads/api/docker/swarm/request-context.ts";
import { ApiSwarm } from "./support.ts";

describe("large list responses", () => {
  it("returns the same JSON with and without pre-encoding, whether the filter matches many, one or no tasks", async () => {
    await using swarm = new ApiSwarm();
    swarm.addNode("n1");
    swarm.addService("web", { Mode: { Replicated: { Replicas: 100 } } });
    await swarm.run(1_000);
    for (const [name, count] of [
      ["web", 100],
      ["web.7.", 1],
      ["db", 0],
    ] as const) {
      const line = `GET /tasks?filters=${JSON.stringify({ name: [name] })}`;
      const rows = (await swarm.request(line)).body as readonly JsonValue[];
      const { body } = await swarm.request(line, undefined, { acceptsBytes: true });
      assert.equal(rows.length, count);
      assert.deepEqual(body, count === 0 ? [] : Buffer.from(writeJson(rows)));
    }
  });

  it("preserves Go's escaping and large numbers", () => {
    const texts = [
      ...Array.from({ length: 256 }, (_, code) => String.fromCharCode(code)),
      "\u2028",
      "\ud800",
      "😀",
      "\\u",
    ];
    for (const value of [...texts, 2n ** 63n, 1e21, undefined])
      assert.equal(writeLargeJson([{ value }]), writeJson([{ value }]));
  });

  it("yields to the event loop while serializing", async () => {
    let shown = 0;
    const clock = { now: () => shown, soon: setImmediate };
    const meanwhile = new Promise<number>((resolve) => setImmediate(() => resolve(shown)));
    await respondWithList(
      { context: { platform: { clock } }, request: {} } as unknown as SwarmReadContext,
      Array(5_000).fill(0),
      () => ({ at: shown++ }),
    );
    assert.ok((await meanwhile) < 500);
    assert.equal(shown, 5_000);
  });
});
