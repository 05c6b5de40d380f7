import assert from "node:assert/strict";
import { statSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import { createTempDirectory } from "../../../support/processes.ts";
import { kvorum, ScriptedAgent } from "../../cli/support.ts";

describe("volume restore --missing", () => {
  it("names the missing volumes that it skips", async () => {
    const volumes = [
      { id: "v1", name: "data", node: "h1", state: "missing" },
      { id: "v2", name: "cache", node: "h1", state: "in-use" },
    ];
    await using agent = await ScriptedAgent.start([
      { request: "GET /v1/backup/volumes?volume=", answer: "[]" },
      { request: "GET /v1/volumes", answer: JSON.stringify({ volumes }) },
    ]);
    const { err } = await kvorum(["volume", "restore", "--missing"], { env: agent.env });
    assert.match(err, /^Warning: skipping data on h1, .* kvorum volume restore v1\n$/);
  });

  it("keeps --node in the command that it suggests", async () => {
    const volumes = [{ id: "v1", name: "data", node: "h1", state: "missing" }];
    await using agent = await ScriptedAgent.start([
      { request: "GET /v1/backup/volumes?volume=", answer: "[]" },
      { request: "GET /v1/volumes", answer: JSON.stringify({ volumes }) },
    ]);
    const { err } = await kvorum(["volume", "restore", "--missing", "--node", "h2"], {
      env: agent.env,
    });
    assert.match(err, /kvorum volume restore --node h2 v1\n$/);
  });

  it("restores no backup of a volume while a node has a copy of it", async () => {
    const volumes = [
      { id: "v1", name: "data", node: "h1", state: "missing" },
      { id: "", name: "data", node: "h2", state: "unmanaged" },
    ];
    await using agent = await ScriptedAgent.start([
      { request: "GET /v1/backup/volumes?volume=", answer: '[{"volumeId":"v1","isMissing":true}]' },
      { request: "GET /v1/volumes", answer: JSON.stringify({ volumes }) },
    ]);
    const { code, err } = await kvorum(["volume", "restore", "--missing"], { env: agent.env });
    assert.match(err, /^Error: skipping data, because h2 has a copy .* restore v1\n$/);
    assert.match(err, /with --node if h1 was removed/);
    assert.equal(code, 1);
  });
});

describe("volume backup", () => {
  it("says what it waits for, and names the node that lost the job", async () => {
    const volume = { volumeId: "v1", reference: "data", tenant: "", node: "h1" };
    const poll = (fields: object) => ({
      request: "GET /v1/backup/volumes?volume=v1",
      answer: JSON.stringify([{ ...volume, ...fields }]),
    });
    await using agent = await ScriptedAgent.start([
      poll({}),
      { request: "POST /v1/volume/backup/v1", answer: '{"jobId":"j1"}' },
      poll({ job: { id: "j1", waitsFor: "a lock" } }),
      poll({ node: "h3" }),
    ]);
    const { err } = await kvorum(["volume", "backup", "v1"], { env: agent.env });
    assert.match(err, /^data: waiting for a lock\n.* node h1 stopped responding\n$/);
  });
});

describe("volume restore --backup", () => {
  for (const [option, message] of [
    ["--backup=", /--backup/],
    ["--other-volume", /--other-volume needs --backup/],
  ] as const)
    it(`refuses ${option} without an ID, before any request`, async () => {
      await using agent = await ScriptedAgent.start([]);
      const { code, err } = await kvorum(["volume", "restore", option, "v1"], { env: agent.env });
      assert.notEqual(code, 0);
      assert.match(err, message);
    });
});

describe("backup get", () => {
  it("writes to a device instead of replacing it", async () => {
    const path = join(createTempDirectory("backup-get"), "null");
    symlinkSync("/dev/null", path);
    await using agent = await ScriptedAgent.start([
      { request: "GET /v1/backup/archive/4f2a", answer: "archive" },
    ]);
    assert.equal((await kvorum(["backup", "get", "4f2a", path], { env: agent.env })).code, 0);
    assert.ok(statSync(path).isCharacterDevice());
  });
});
