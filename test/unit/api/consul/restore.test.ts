import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { describe, it } from "node:test";
import { agent, json, ROOT, useAclAgent } from "./acl-agent.ts";

const readFixture = (name: string): Buffer =>
  readFileSync(new URL(`../../../fixtures/consul-snapshots/${name}`, import.meta.url));

describe("a restored snapshot of Consul 1.8.7", () => {
  useAclAgent();

  it("provides the builtin/global-read-only policy without waiting for a leader election", async () => {
    const { master } = JSON.parse(String(readFixture("manifest.json"))).acl.config.acl.tokens;
    const response = await fetch(`http://${agent.httpAddress}/v1/snapshot`, {
      method: "PUT",
      headers: { "X-Consul-Token": ROOT },
      body: new Uint8Array(readFixture("acl.snap")),
    });
    assert.equal(response.status, 200, await response.text());
    const request = { Policies: [{ Name: "builtin/global-read-only" }] };
    const tokens = await Promise.all([1, 2, 3].map(() => json("PUT acl/token", request, master)));
    for (const { SecretID } of tokens)
      assert.deepEqual(await json("GET kv/a/?keys", undefined, SecretID), ["a/x"]);
  });
});
