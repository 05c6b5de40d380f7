import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Client } from "../../../../src/index.ts";
import { until } from "../../../support/until.ts";
import { agent, json, kvorum, ROOT, send, useAclAgent } from "./acl-agent.ts";

const connect = (): Client => new Client({ address: agent.httpAddress, token: ROOT });

describe("lifetimes, indexes and pages of keys [slow]", () => {
  useAclAgent();

  it("expires the keys of writes and transactions, and still ignores ttl", async () => {
    using client = connect();
    await json("PUT kv/e/kept?ttl=1ms");
    await client.kv.put("e/a", "", { expiresAfter: "1ms", cas: 0 });
    await client.transaction([{ verb: "set", key: "e/b", value: "", expiresAfter: "1ms" }]);
    await until("two keys expire", async () => (await kvorum("kv get -keys e/")) === "e/kept");
  });

  it("shows a lifetime only on request, and keeps it through export and import", async () => {
    for (const name of ["a", "b"]) await kvorum(`kv put -expires-after=1h l/${name} 1`);
    assert.doesNotMatch((await send("GET kv/l/a")).text, /Expires/);
    await kvorum("kv import -prefix=copy -", await kvorum("kv export l/"));
    const details = await kvorum("kv get -detailed copy/l/b");
    assert.match(details, /^ExpiresIn +(1h|5\dm).*\nExpiresAfter +1h0m0s\n/);
    assert.equal(await json("GET expiry/kv/absent"), null);
    for (const method of ["GET", "PUT"])
      assert.equal((await send(`${method} expiry/kv/l/a`, undefined, "")).status, 403);
  });

  it("takes a lifetime in days", async () => {
    await kvorum("kv put -expires-after=7d12h week 1");
    assert.equal((await json("GET expiry/kv/week")).ExpiresAfter, "180h0m0s");
  });

  it("rejects invalid lifetimes", async () => {
    assert.equal((await send("PUT expiry/kv/bad?ttl=3s")).status, 400);
    for (const text of ["", "0", "-1s", "30", "1s&acquire=x"]) {
      assert.equal((await send(`PUT kv/bad?expires-after=${text}`)).status, 400, text);
      const ops = [{ KV: { Verb: "set", Key: "bad", ExpiresAfter: text } }];
      assert.equal((await send("PUT txn", ops)).status, 400, text);
    }
  });

  it("reports the index of a write on both HTTP paths", async () => {
    using client = connect();
    const readIndex = async () => (await client.kv.list("i/")).index;
    const session = (await json("PUT session/create")).ID;
    for (const query of [{}, {}, { acquire: session }, { release: session }])
      assert.equal((await client.kv.putIndexed("i/a", "1", query)).index, await readIndex());
    const { headers } = await client.ask("PUT", "/v1/kv/i/b", { headers: { connection: "close" } });
    assert.equal(headers["x-kvorum-index"], await readIndex());
    assert.deepEqual(await client.kv.putIndexed("i/a", "", { cas: 0 }), {
      value: false,
      index: "0",
    });
    assert.equal((await client.kv.deleteIndexed("i/a")).index, await readIndex());
    const result = await client.transaction([{ verb: "delete", key: "i/b" }]);
    assert.equal(result.committed && result.index, await readIndex());
    assert.deepEqual(result, { committed: true, entries: [] });
  });

  it("pages through the keys of an import", async () => {
    using client = connect();
    const keys = Array.from({ length: 130 }, (_, at) => `p/é ${100 + at}`);
    await kvorum("kv import -", JSON.stringify(keys.map((key) => ({ key }))));
    const first = await client.kv.listPage("p/", { limit: 65 });
    const last = await client.kv.keysPage("p/", "", { limit: 65, after: first.next });
    assert.deepEqual([...first.value.map(({ key }) => key), ...last.value], keys);
    assert.equal(last.next, undefined);
    assert.match(await kvorum("kv get -keys -limit=1 -after=p/a p/"), /^p\/é 100\nMore keys/);
  });

  it("imports nothing if a later entry is invalid", async () => {
    const faults = [
      { key: "" },
      { key: "/a" },
      { key: "a\n" },
      { value: "?" },
      { value: "AAAA".repeat(180_000) },
      { expiresAfter: "soon" },
    ];
    for (const fault of faults) {
      const input = JSON.stringify([{ key: "v/1" }, { key: "v/2", ...fault }]);
      await assert.rejects(kvorum("kv import -", input), /for key/);
      assert.equal((await send("GET kv/v/?keys")).status, 404);
    }
  });
});
