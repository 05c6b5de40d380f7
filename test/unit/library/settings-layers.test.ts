import assert from "node:assert/strict";
import { join } from "node:path";
import { describe, it } from "node:test";
import { z } from "zod";
import { Client } from "../../../src/index.ts";
import { findClosedPort } from "../../support/listening.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { until } from "../../support/until.ts";
import { agent, json, ROOT, useAclAgent } from "../api/consul/acl-agent.ts";

const connect = () => agent.client({ token: ROOT });
const identity = (settings: Record<string, unknown>) => settings;

async function readOnce(client: Client, layers: readonly string[], options = {}) {
  await using settings = await client.mirrorSettings(layers, identity, options);
  return settings.value;
}

describe("layers of settings [slow]", () => {
  useAclAgent();

  for (const [lower, upper, merged] of [
    ['{"a":{"b":1,"c":2}}', '{"a":{"c":3,"d":4}}', '{"a":{"b":1,"c":3,"d":4}}'],
    ['{"a":[1,2]}', '{"a":[3]}', '{"a":[3]}'],
    ['{"a":{"b":1}}', '{"a":null}', '{"a":null}'],
    ['{"a":{"b":1}}', '{"a":{}}', '{"a":{"b":1}}'],
    ['{"a":[1]}', '{"a":{"0":2}}', '{"a":{"0":2}}'],
    ['{"__proto__":{"a":1}}', '{"__proto__":{"b":2}}', '{"__proto__":{"a":1,"b":2}}'],
    ["{}", '{"constructor":{"a":1}}', '{"constructor":{"a":1}}'],
  ] as const)
    it(`merge ${lower} and ${upper}`, async () => {
      using client = connect();
      await client.kv.put("lower", lower);
      await client.kv.put("upper", upper);
      assert.deepEqual(await readOnce(client, ["lower", "upper"]), JSON.parse(merged));
    });

  it("merge a folder over a document", async () => {
    using client = connect();
    await client.kv.put("mixed/base", '{"db":{"host":"a","port":1}}');
    await client.kv.put("mixed/keys/db/port", "2");
    const layers = ["mixed/base", "mixed/keys/", "optional:mixed/absent/"];
    assert.deepEqual(await readOnce(client, layers), { db: { host: "a", port: "2" } });
  });

  it("return to the lower value when an optional override expires", async () => {
    using client = connect();
    await client.kv.put("expiring/base", '{"debug":false}');
    const values: unknown[] = [];
    const layers = ["expiring/base", "optional:expiring/override"];
    const onChange = ({ debug }: Record<string, unknown>) => values.push(debug);
    await using settings = await client.mirrorSettings(layers, identity, { onChange });
    await client.kv.put("expiring/override", '{"debug":true}', { expiresAfter: "1s" });
    await until("the override ends", () => values.length === 2);
    assert.deepEqual([values, settings.error], [[true, false], undefined]);
  });

  it("keep the last good copy without a required layer, and without an agent", async (t) => {
    const directory = createTempDirectory("layers");
    t.after(() => removeDirectory(directory));
    const options = { cacheFile: join(directory, "copy"), onError() {} };
    const layers = ["kept/base", "kept/own"];
    using client = connect();
    await client.kv.put("kept/base", '{"a":1}');
    await assert.rejects(readOnce(client, layers), /kept\/own: no such key/);
    await client.kv.put("kept/own", '{"a":2}');
    {
      await using settings = await client.mirrorSettings(layers, identity, options);
      await client.kv.delete("kept/own");
      await until("the deletion arrives", () => settings.error?.code === "config");
      assert.deepEqual(settings.value, { a: 2 });
    }
    using offline = new Client({ address: `127.0.0.1:${await findClosedPort()}` });
    assert.deepEqual(await readOnce(offline, layers, options), { a: 2 });
  });

  it("refuse an optional layer that the token may not read", async () => {
    const Rules = 'key "denied/base" { policy = "read" }';
    await json("PUT acl/policy", { Name: "base", Rules });
    const { SecretID } = await json("PUT acl/token", { Policies: [{ Name: "base" }] });
    using root = connect();
    await root.kv.put("denied/base", "{}");
    using client = agent.client({ token: SecretID });
    for (const name of ["optional:denied/override", "optional:denied/folder/"])
      await assert.rejects(readOnce(client, ["denied/base", name]), /Missing permission/);
  });

  it("name the layer of an invalid value, and all layers for a missing one", async () => {
    using client = connect();
    await client.kv.put("blame/base", '{"a":"x","b":1}');
    await client.kv.put("blame/own", '{"b":"x"}');
    const schema = z.object({ a: z.number(), b: z.number(), c: z.number() });
    await assert.rejects(
      client.mirrorSettings(["blame/base", "blame/own"], schema),
      /: blame\/base at a: .*; blame\/own at b: .*; blame\/base at c or blame\/own at c: /,
    );
    await client.kv.put("blame/own", "null");
    await assert.rejects(readOnce(client, ["blame/base", "blame/own"]), /own: .* a JSON object/);
  });

  it("refuse a list that is empty, too long or ambiguous", async () => {
    using client = connect();
    for (const [layers, cause] of [
      [[], /1 to 16 layers/],
      [Array.from({ length: 17 }, (_, at) => `k${at}`), /1 to 16 layers/],
      [["a", "/"], /Layer 2 has an empty name/],
      [["optional:"], /Layer 1 has an empty name/],
      [["a", undefined as never], /Layer 2 must be a string/],
      [["a", "optional:a"], /named twice/],
    ] as const)
      await assert.rejects(readOnce(client, layers), cause);
    await assert.rejects(readOnce(client, ["a"], { document: false }), /with a slash/);
  });
});
