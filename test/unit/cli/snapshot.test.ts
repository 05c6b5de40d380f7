import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { kvorum } from "./support.ts";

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
