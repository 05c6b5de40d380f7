import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { randomBytes } from "node:crypto";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { promisify } from "node:util";
import { gunzipSync } from "node:zlib";
import { freeLoopback } from "../../support/addresses.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { PROGRAM } from "../../support/programs.ts";
import { ServerProcess } from "../../support/server-process.ts";
import { until } from "../../support/until.ts";

const TOKEN = "5ec4e700-9a3b-4c7d-8e1f-00c0ffee0001";
const generateKey = (): string => randomBytes(32).toString("base64");

describe("an agent that holds secrets", { timeout: 240_000 }, () => {
  /** Maps a description of each secret to its value. These values must never be exposed. */
  const secrets: Record<string, string> = {
    "the first token": TOKEN,
    "the agent's token": "5ec4e700-9a3b-4c7d-8e1f-00c0ffee0002",
    "a wrong token": "5ec4e700-9a3b-4c7d-8e1f-00c0ffee0003",
    "the gossip key": generateKey(),
    "another gossip key": generateKey(),
    "the key of the disk": generateKey(),
    "a secret of tasks": "hidden-from-everybody",
    "a password in an address": "pass-word-of-somebody",
  };
  let directory = "";
  let address = "";
  let server: ServerProcess;

  before(async () => {
    directory = createTempDirectory("secrets");
    address = `${await freeLoopback()}.1`;
    writeFileSync(join(directory, "disk.key"), `${secrets["the key of the disk"]}\n`);
    const tokens = { master: TOKEN, agent: TOKEN, agent_master: secrets["the agent's token"] };
    const config = {
      bootstrap: true,
      encrypt: secrets["the gossip key"],
      data_key_file: join(directory, "disk.key"),
      log_level: "trace",
      enable_debug: true,
      telemetry: { prometheus_retention_time: "1m" },
      acl: { enabled: true, default_policy: "deny", enable_token_persistence: true, tokens },
    };
    server = new ServerProcess({
      program: PROGRAM,
      name: "keeper",
      address,
      directory,
      config,
      flags: ["-engine=none"],
    });
    server.start();
    await until("a leader accepts the initial management token", async () =>
      (await send("GET", "/v1/acl/tokens")).includes("AccessorID"),
    );
  });
  after(async () => {
    await server?.stop();
    removeDirectory(directory);
  });

  async function send(
    method: string,
    path: string,
    body?: unknown,
    headers: Readonly<Record<string, string>> = { "X-Consul-Token": TOKEN },
  ): Promise<string> {
    const text = typeof body === "string" ? body : JSON.stringify(body);
    return (
      await fetch(`http://${address}:8500${path}`, {
        method,
        headers,
        ...(body === undefined ? {} : { body: text }),
      })
    ).text();
  }

  async function kvorum(...args: readonly string[]): Promise<string> {
    const env = { ...process.env, KVORUM_HTTP_ADDR: `${address}:8500`, KVORUM_HTTP_TOKEN: TOKEN };
    return (await promisify(execFile)(PROGRAM, [...args], { env, cwd: directory })).stdout;
  }

  /** Returns the descriptions of the secrets that appear in the text. */
  function findLeaks(text: string): readonly string[] {
    return Object.entries(secrets).flatMap(([what, secret]) =>
      text.includes(secret) || text.includes(encodeURIComponent(secret)) ? [what] : [],
    );
  }

  it("does not leak them in logs, metrics, errors, debug archives, process arguments or on disk", async () => {
    const password = secrets["a password in an address"];
    const [worker = "", unlockKey = ""] = [
      await kvorum("swarm", "join-token", "-q", "worker"),
      await kvorum("swarm", "update", "--autolock"),
    ];
    secrets["the secret of a join token"] = worker.trim().split("-").at(-1) ?? "";
    secrets["the unlock key"] = /SWMKEY-1-(\S+)/.exec(unlockKey)?.[1] ?? "";
    const created = JSON.parse(await send("PUT", "/v1/acl/token", { Description: "made" })) as {
      readonly SecretID: string;
    };
    secrets["a token that was made"] = created.SecretID;
    assert.ok(Object.values(secrets).every((secret) => secret.length >= 20));

    // Start a debug capture, so that the archive includes the log output of the requests below.
    const support = kvorum("debug", "-duration=10s", "-interval=5s", "-output=support");
    const responses = await Promise.all([
      send("GET", `/v1/kv/a?token=${secrets["a wrong token"]}`, undefined, {}),
      send("GET", "/v1/kv/a", undefined, { Authorization: `Bearer ${secrets["a wrong token"]}` }),
      send("GET", `/v1/nowhere?token=${TOKEN}`),
      send("PUT", `/v1/kv/a?token=${TOKEN}&cas=none`, "x"),
      send("PUT", "/v1/operator/keyring", { Key: `${secrets["another gossip key"]}?` }),
      send("POST", "/v1/operator/keyring", { Key: secrets["another gossip key"] }),
      send("PUT", "/v1/agent/token/default", { Token: created.SecretID }),
      send("PUT", "/v1/agent/service/register", { Name: "web", Token: created.SecretID }),
      send("PUT", "/v1/agent/check/register", {
        Name: "c",
        HTTP: `http://somebody:${password}@${address}:1/`,
        Interval: "50ms",
        Header: { "X-Key": [password] },
      }),
      send("POST", "/v1/engine/secrets/create", {
        Name: "s",
        Data: Buffer.from(secrets["a secret of tasks"] ?? "").toString("base64"),
      }),
      send("POST", "/v1/engine/swarm/join", {
        RemoteAddrs: [`${address}:1`],
        JoinToken: worker.trim(),
      }),
      send("POST", "/v1/engine/swarm/unlock", {
        UnlockKey: `SWMKEY-1-${secrets["the unlock key"]}`,
      }),
      send("POST", "/v1/acl/login", { AuthMethod: "none", BearerToken: created.SecretID }),
      send("GET", `/v1/acl/info/${created.SecretID}`).then(() => ""),
      // Discard the response, because it echoes the secret ID from the request path.
      send("PUT", `/v1/acl/token/${created.SecretID}`, {}).then(() => ""),
    ]);
    assert.deepEqual(findLeaks(responses.join("\n")), []);
    for (const path of [
      "/v1/agent/self",
      "/v1/agent/metrics",
      "/v1/agent/metrics?format=prometheus",
      "/v1/agent/checks",
      "/v1/journal",
    ])
      assert.deepEqual(
        findLeaks(await send("GET", path)).filter(
          (what) => path !== "/v1/agent/checks" || what !== "a password in an address",
        ),
        [],
        path,
      );
    assert.deepEqual(findLeaks(readFileSync(`/proc/${server.process.pid}/cmdline`, "utf8")), []);

    await support;
    const archive = gunzipSync(readFileSync(join(directory, "support.tar.gz"))).toString("latin1");
    assert.match(archive, /agent\.json/);
    assert.deepEqual(findLeaks(archive), []);
    await until("the data directory is fully encrypted", () =>
      /"complete":true/.test(readFileSync(join(server.dataDirectory, "encryption.json"), "utf8")),
    );
    assert.deepEqual(findLeaks(readFileSync(join(directory, "log"), "utf8")), []);
    for (const name of readdirSync(server.dataDirectory, { recursive: true, withFileTypes: true }))
      if (name.isFile())
        assert.deepEqual(
          findLeaks(readFileSync(join(name.parentPath, name.name), "latin1")),
          [],
          name.name,
        );
  });

  it("starts locked with autolock on and serves its data after unlocking", async () => {
    await send("PUT", "/v1/kv/kept", "still there");
    await server.stop();
    server.start();
    const unlock = (key: string): Promise<string> =>
      send("POST", "/v1/engine/swarm/unlock", { UnlockKey: key }, {});
    await until("the agent reports that it is locked", async () =>
      (await send("GET", "/v1/engine/info", undefined, {})).includes('"locked"'),
    );
    for (const path of ["nodes", "services/web/logs?stdout=1"])
      assert.match(await send("GET", `/v1/engine/${path}`, undefined, {}), /needs to be unlocked/);
    // Without this header, the test would count as the machine's administrator.
    const proxied = { "X-Forwarded-For": "192.0.2.1" };
    assert.match(
      await send("POST", "/v1/engine/swarm/leave?force=1", undefined, proxied),
      /Permission denied/,
    );
    assert.notEqual(await send("GET", "/v1/kv/kept?raw"), "still there");
    assert.match(await unlock("nonsense"), /"invalid key string"/);
    assert.match(
      await unlock(`SWMKEY-1-${"A".repeat(43)}`),
      /"swarm could not be unlocked: invalid key provided"/,
    );
    // the agent may restart before it responds
    await unlock(`SWMKEY-1-${secrets["the unlock key"]}`).catch(() => undefined);
    await until(
      "the key is readable",
      async () => (await send("GET", "/v1/kv/kept?raw")) === "still there",
    );
    assert.match(await unlock("nonsense"), /Permission denied/); // ACLs are enforced again
  });
});
