// Starts a separate agent for each test. Run: node --import tsx --test
// examples/agent-in-a-test.test.ts
import assert from "node:assert/strict";
import { it } from "node:test";
import { type Client, startAgent } from "kvorum";

/** The code under test: increments a counter that is shared between processes. */
async function increment(client: Client, key: string): Promise<number> {
  for (;;) {
    const { value: pair } = await client.kv.get(key);
    const next = Number(pair?.value ?? 0) + 1;
    if (await client.kv.put(key, String(next), { cas: pair?.modifyIndex ?? 0 })) return next;
  }
}

it("counts every increment when they run concurrently", async () => {
  await using agent = await startAgent();
  const client = agent.client();
  const results = await Promise.all([1, 2, 3, 4, 5].map(() => increment(client, "visits")));
  assert.deepEqual(results.sort(), [1, 2, 3, 4, 5]);
});
