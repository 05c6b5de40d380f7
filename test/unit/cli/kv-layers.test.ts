import assert from "node:assert/strict";
import { before, describe, it } from "node:test";
import { agent, ROOT, useAclAgent } from "../api/consul/acl-agent.ts";
import { kvorum } from "./support.ts";

describe("kv layers [slow]", () => {
  useAclAgent();
  const run = (line: string) =>
    kvorum(["kv", "layers", ...line.split(" ")], {
      env: { CONSUL_HTTP_ADDR: agent.httpAddress ?? "", CONSUL_HTTP_TOKEN: ROOT },
    });

  before(async () => {
    using client = agent.client({ token: ROOT });
    await client.kv.put("base", '{"db": {"host": "a", "port": 1}, "tags": [1, 2], "x": {"y": 1}}');
    await client.kv.put("own", '{"db": {"host": "\\u009b\\n"}, "tags": [], "x": null, "a.b": {}}');
    await client.kv.put("keys/db/key", Buffer.of(255));
  });

  it("shows each merged value with its layer, and names a missing optional layer", async () => {
    const lines = [
      "Path     Layer  Value",
      'db.host  own    "\\u009b\\n"',
      "db.port  base   1",
      'db.key   keys/  {"Base64":"/w=="}',
      "tags     own    []",
      "x        own    null",
      '["a.b"]  own    {}',
    ];
    assert.deepEqual(await run("base own keys/ optional:extra"), {
      code: 0,
      out: `${lines.join("\n")}\n`,
      err: "The optional layer extra does not exist\n",
    });
  });

  it("prints the merged document as JSON", async () => {
    const { Merged, Values } = JSON.parse((await run("-format=json own base")).out);
    assert.deepEqual(Merged, { db: { host: "a", port: 1 }, tags: [1, 2], x: { y: 1 }, "a.b": {} });
    assert.deepEqual(Values[0], { Path: ["db", "host"], Layer: "base", Value: "a" });
  });

  it("prints nothing if a required layer is missing", async () => {
    const err = "Error: Invalid settings: extra: no such key\n";
    assert.deepEqual(await run("base extra"), { code: 1, out: "", err });
  });
});
