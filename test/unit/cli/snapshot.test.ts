import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { kvorum, ScriptedAgent } from "./support.ts";

const SNAPSHOT = fileURLToPath(
  new URL("../../fixtures/consul-snapshots/keys-and-sessions.snap", import.meta.url),
);

describe("snapshot inspect and decode", () => {
  it("counts the records of a Consul snapshot and reports the skipped ones", async () => {
    const { out } = await kvorum(["snapshot", "inspect", SNAPSHOT]);
    assert.match(out, /^Session +2 /m);
    assert.match(out, /^Skipped 1 FederationState /m);
    assert.match(out, /needs a quota of 16.0 MiB and 336.0 MiB of memory/);
  });

  it("sums keys by prefix in JSON", async () => {
    const flags = ["-format=json", "-kvdepth=1", "-kvfilter=di"];
    const json = JSON.parse((await kvorum(["snapshot", "inspect", ...flags, SNAPSHOT])).out);
    assert.deepEqual(json.StatsKV, [{ Name: "dir", Count: 2, Sum: json.TotalSizeKV }]);
    assert.equal(json.Meta.Index, 22);
  });

  it("prints one line of JSON per record, with values in base64", async () => {
    const { out } = await kvorum(["snapshot", "decode", SNAPSHOT]);
    const records = out
      .trim()
      .split("\n")
      .map((line) => JSON.parse(line));
    assert.deepEqual(records[0], { Type: "SnapshotHeader", Data: { LastIndex: 22 } });
    assert.equal(records.find(({ Data }) => Data.Key === "bytes").Data.Value, "AAH+/w==");
  });
});

describe("migrate check", () => {
  it("reports skipped records, failed agents and other datacenters", async () => {
    await using agent = await ScriptedAgent.start([
      { request: "GET /v1/snapshot", answer: readFileSync(SNAPSHOT) },
      { request: "GET /v1/agent/members", answer: '[{"Name":"c1","Status":4}]' },
      { request: "GET /v1/catalog/datacenters", answer: '["dc1","dc2"]' },
    ]);
    const { code, out } = await kvorum(["migrate", "check", `-http-addr=${agent.address}`]);
    assert.equal(code, 2);
    assert.match(out, /Skipped 1 Federation.*Problem: Agent "c1".*Problem: .*dc1, dc2/s);
  });

  it("reports the auth methods that the snapshot omits", async () => {
    const snapshot = readFileSync(SNAPSHOT.replace("keys-and-sessions", "acl"));
    await using agent = await ScriptedAgent.start([
      { request: "GET /v1/snapshot", answer: snapshot },
      { request: "GET /v1/acl/auth-methods", answer: '[{"Name":"jwt"},{"Name":"second"}]' },
      { request: "GET /v1/agent/members", answer: "[]" },
      { request: "GET /v1/catalog/datacenters", answer: '["dc1"]' },
    ]);
    const { code, out } = await kvorum(["migrate", "check", `-http-addr=${agent.address}`]);
    assert.equal(code, 2);
    assert.deepEqual(out.match(/omit the auth method "\w+"/g), ['omit the auth method "second"']);
  });

  it("names the cause if the token may not read the snapshot", async () => {
    await using agent = await ScriptedAgent.start([
      { request: "GET /v1/snapshot", status: 403, answer: "Permission denied" },
    ]);
    const { code, err } = await kvorum(["migrate", "check", `-http-addr=${agent.address}`]);
    assert.equal(code, 1);
    assert.match(err, /403 .*Permission denied/);
  });
});
