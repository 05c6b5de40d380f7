import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { type JsonValue, writeJson, writeLargeJson } from "../../../../src/lib/util/json.ts";
import type { Call } from "../../../../src/orchestrator/control/call.ts";
import { listAnswer } from "../../../../src/orchestrator/control/list.ts";
import { ApiSwarm } from "./support.ts";

describe("a long list", () => {
  it("has the same JSON as bytes, whatever a filter leaves of it", async () => {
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
      const rows = (await swarm.ask(line)).body as readonly JsonValue[];
      const { body } = await swarm.ask(line, undefined, { acceptsBytes: true });
      assert.equal(rows.length, count);
      assert.deepEqual(body, count === 0 ? [] : Buffer.from(writeJson(rows)));
    }
  });

  it("keeps Go's escapes and large numbers", () => {
    const texts = [...Array.from({ length: 256 }, (_, code) => String.fromCharCode(code)), "\u2028", "\ud800", "😀", "\\u"];
    for (const value of [...texts, 2n ** 63n, 1e21, undefined]) assert.equal(writeLargeJson([{ value }]), writeJson([{ value }]));
  });

  it("lets other work run while it is written", async () => {
    let shown = 0;
    const clock = { now: () => shown, soon: setImmediate };
    const meanwhile = new Promise<number>((resolve) => setImmediate(() => resolve(shown)));
    await listAnswer({ context: { platform: { clock } }, request: {} } as unknown as Call, Array(5_000).fill(0), () => ({ at: shown++ }));
    assert.ok((await meanwhile) < 500);
    assert.equal(shown, 5_000);
  });
});
