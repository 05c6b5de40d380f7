import assert from "node:assert/strict";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { freeLoopback } from "../../support/addresses.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { PROGRAM } from "../../support/programs.ts";
import { ServerProcess } from "../../support/server-process.ts";
import { until } from "../../support/until.ts";

describe("an agent's watches", { timeout: 400_000 }, () => {
  let directory = "";
  let server: ServerProcess;
  const recordingHandler = (name: string): readonly string[] => [
    "sh",
    "-c",
    `echo $CONSUL_INDEX $(cat) >> ${join(directory, name)}`,
  ];
  const readRecorded = (name: string): string =>
    existsSync(join(directory, name)) ? readFileSync(join(directory, name), "utf8") : "";

  before(async () => {
    directory = createTempDirectory("watching");
    server = new ServerProcess({
      program: PROGRAM,
      name: "watching",
      address: `${await freeLoopback()}.1`,
      directory,
      flags: ["-bootstrap-expect=1"],
      config: {
        watches: [
          { type: "key", key: "limit", args: recordingHandler("key") },
          { type: "service", service: "web", passingonly: true, args: recordingHandler("service") },
          { type: "event", name: "deploy", args: recordingHandler("event") },
        ],
      },
    });
    server.start();
    await until("a leader", async () => (await server.api.leader()) !== "");
  });
  after(async () => {
    await server.kill();
    removeDirectory(directory);
  });

  it("invoke handlers once per change, and after a restart again except for events", async () => {
    await until(
      "the handlers have received the initial state",
      () => readRecorded("key") !== "" && readRecorded("service") !== "",
    );
    await server.api.request("PUT", "/v1/kv/limit", { body: "10" });
    await server.api.request("PUT", "/v1/agent/service/register", {
      body: JSON.stringify({ Name: "web", Port: 80 }),
    });
    await server.api.request("PUT", "/v1/event/fire/deploy", { body: "v2" });
    await until(
      "the handlers have received all changes",
      () =>
        readRecorded("key").includes('"MTA="') &&
        readRecorded("service").includes('"Port":80') &&
        readRecorded("event").includes('"djI="'),
    );
    await server.stop();
    server.start();
    await until("a leader again", async () => (await server.api.leader()) !== "");
    await until("the handler has run at the start", () => readRecorded("key").split("\n")[2]);
    await server.api.request("PUT", "/v1/kv/limit", { body: "11" });
    await until("the handler has received the change", () =>
      readRecorded("key").includes('"MTE="'),
    );

    assert.deepEqual(
      readRecorded("key")
        .trim()
        .split("\n")
        .map((line) => /"Value":"(\w+=?)"|null/.exec(line)?.[1] ?? "null"),
      ["null", "MTA=", "MTA=", "MTE="],
    );
    assert.match(
      readRecorded("key"),
      /^\d+ null\n\d+ \{"Key":"limit","CreateIndex":\d+,"ModifyIndex":\d+,"LockIndex":0,"Flags":0,"Value":"MTA=","Session":""\}\n/,
    );
    assert.equal(readRecorded("event").trim().split("\n").length, 1);
  });

  it("are replaced on reload unless the new configuration is invalid", async () => {
    const file = join(directory, "config.json");
    const config = JSON.parse(readFileSync(file, "utf8")) as Record<string, unknown>;
    writeFileSync(
      file,
      JSON.stringify({ ...config, watches: [{ type: "bogus", args: ["true"] }] }),
    );
    const refused = await server.api.request("PUT", "/v1/agent/reload");
    writeFileSync(
      file,
      JSON.stringify({
        ...config,
        watches: [{ type: "keyprefix", prefix: "lim", args: recordingHandler("prefix") }],
      }),
    );
    const accepted = await server.api.request("PUT", "/v1/agent/reload");
    await until("the new watch has fired", () => readRecorded("prefix") !== "");

    assert.deepEqual([refused.status, accepted.status], [500, 200]);
    assert.match(refused.body.toString(), /Unsupported watch type: bogus/);
  });
});
