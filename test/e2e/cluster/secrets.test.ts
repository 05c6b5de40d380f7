import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { randomBytes } from "node:crypto";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { promisify } from "node:util";
import { gunzipSync } from "node:zlib";
import { freeLoopback } from "../../support/addresses.ts";
import { removeFolder, scratchFolder } from "../../support/processes.ts";
import { PROGRAM } from "../../support/programs.ts";
import { ServerProcess } from "../../support/server-process.ts";
import { until } from "../../support/until.ts";

const TOKEN = "5ec4e700-9a3b-4c7d-8e1f-00c0ffee0001";
const KEY = (): string => randomBytes(32).toString("base64");

describe("an agent that holds secrets", { timeout: 240_000 }, () => {
  /** What must never be seen, by what it is. */
  const secrets: Record<string, string> = {
    "the first token": TOKEN,
    "the agent's token": "5ec4e700-9a3b-4c7d-8e1f-00c0ffee0002",
    "a wrong token": "5ec4e700-9a3b-4c7d-8e1f-00c0ffee0003",
    "the gossip key": KEY(),
    "another gossip key": KEY(),
    "the key of the disk": KEY(),
    "a secret of tasks": "hidden-from-everybody",
    "a password in an address": "pass-word-of-somebody",
  };
  let folder = "";
  let address = "";
  let server: ServerProcess;

  before(async () => {
    folder = scratchFolder("secrets");
    address = `${await freeLoopback()}.1`;
    writeFileSync(join(folder, "disk.key"), `${secrets["the key of the disk"]}\n`);
    const tokens = { master: TOKEN, agent: TOKEN, agent_master: secrets["the agent's token"] };
    const config = {
      bootstrap: true,
      encrypt: secrets["the gossip key"],
      data_key_file: join(folder, "disk.key"),
      log_level: "trace",
      enable_debug: true,
      telemetry: { prometheus_retention_time: "1m" },
      acl: { enabled: true, default_policy: "deny", enable_token_persistence: true, tokens },
    };
    server = new ServerProcess({ program: PROGRAM, name: "keeper", address, folder, config, flags: ["-engine=none"] });
    server.start();
    await until("there is a leader that knows the first token", async () => (await ask("GET", "/v1/acl/tokens")).includes("AccessorID"));
  });
  after(async () => {
    await server?.stop();
    removeFolder(folder);
  });

  async function ask(method: string, path: string, body?: unknown, headers: Readonly<Record<string, string>> = { "X-Consul-Token": TOKEN }): Promise<string> {
    const text = typeof body === "string" ? body : JSON.stringify(body);
    return (await fetch(`http://${address}:8500${path}`, { method, headers, ...(body === undefined ? {} : { body: text }) })).text();
  }

  async function kvorum(...args: readonly string[]): Promise<string> {
    const env = { ...process.env, KVORUM_HTTP_ADDR: `${address}:8500`, KVORUM_HTTP_TOKEN: TOKEN };
    return (await promisify(execFile)(PROGRAM, [...args], { env, cwd: folder })).stdout;
  }

  /** Which of the secrets are in a text, but for those that it may tell. */
  function leaks(text: string): readonly string[] {
    return Object.entries(secrets).flatMap(([what, secret]) => (text.includes(secret) || text.includes(encodeURIComponent(secret)) ? [what] : []));
  }

  it("shows none of them in its log, its metrics, its errors, its archive for support, the list of processes and its data directory", async () => {
    const password = secrets["a password in an address"];
    const [worker = "", unlockKey = ""] = [await kvorum("swarm", "join-token", "-q", "worker"), await kvorum("swarm", "update", "--autolock")];
    secrets["the secret of a join token"] = worker.trim().split("-").at(-1) ?? "";
    secrets["the unlock key"] = /SWMKEY-1-(\S+)/.exec(unlockKey)?.[1] ?? "";
    const made = JSON.parse(await ask("PUT", "/v1/acl/token", { Description: "made" })) as { readonly SecretID: string };
    secrets["a token that was made"] = made.SecretID;
    assert.ok(Object.values(secrets).every((secret) => secret.length >= 20));

    const support = kvorum("debug", "-duration=10s", "-interval=5s", "-output=support"); // it has the log of what follows
    const answers = await Promise.all([
      ask("GET", `/v1/kv/a?token=${secrets["a wrong token"]}`, undefined, {}),
      ask("GET", "/v1/kv/a", undefined, { Authorization: `Bearer ${secrets["a wrong token"]}` }),
      ask("GET", `/v1/nowhere?token=${TOKEN}`),
      ask("PUT", `/v1/kv/a?token=${TOKEN}&cas=none`, "x"),
      ask("PUT", "/v1/operator/keyring", { Key: `${secrets["another gossip key"]}?` }),
      ask("POST", "/v1/operator/keyring", { Key: secrets["another gossip key"] }),
      ask("PUT", "/v1/agent/token/default", { Token: made.SecretID }),
      ask("PUT", "/v1/agent/service/register", { Name: "web", Token: made.SecretID }),
      ask("PUT", "/v1/agent/check/register", {
        Name: "c",
        HTTP: `http://somebody:${password}@${address}:1/`,
        Interval: "50ms",
        Header: { "X-Key": [password] },
      }),
      ask("POST", "/v1/engine/secrets/create", { Name: "s", Data: Buffer.from(secrets["a secret of tasks"] ?? "").toString("base64") }),
      ask("POST", "/v1/engine/swarm/join", { RemoteAddrs: [`${address}:1`], JoinToken: worker.trim() }),
      ask("POST", "/v1/engine/swarm/unlock", { UnlockKey: `SWMKEY-1-${secrets["the unlock key"]}` }),
      ask("POST", "/v1/acl/login", { AuthMethod: "none", BearerToken: made.SecretID }),
      ask("GET", `/v1/acl/info/${made.SecretID}`).then(() => ""),
      ask("PUT", `/v1/acl/token/${made.SecretID}`, {}).then(() => ""), // they repeat what they are asked for
    ]);
    assert.deepEqual(leaks(answers.join("\n")), []);
    for (const path of ["/v1/agent/self", "/v1/agent/metrics", "/v1/agent/metrics?format=prometheus", "/v1/agent/checks", "/v1/journal"])
      assert.deepEqual(
        leaks(await ask("GET", path)).filter((what) => path !== "/v1/agent/checks" || what !== "a password in an address"),
        [],
        path,
      );
    assert.deepEqual(leaks(readFileSync(`/proc/${server.process.pid}/cmdline`, "utf8")), []);

    await support;
    const archive = gunzipSync(readFileSync(join(folder, "support.tar.gz"))).toString("latin1");
    assert.match(archive, /agent\.json/);
    assert.deepEqual(leaks(archive), []);
    await until("everything on the disk is encrypted", () => /"complete":true/.test(readFileSync(join(server.dataFolder, "encryption.json"), "utf8")));
    assert.deepEqual(leaks(readFileSync(join(folder, "log"), "utf8")), []);
    for (const name of readdirSync(server.dataFolder, { recursive: true, withFileTypes: true }))
      if (name.isFile()) assert.deepEqual(leaks(readFileSync(join(name.parentPath, name.name), "latin1")), [], name.name);
  });

  it("starts locked when the swarm wants that, and has everything again once it is given the key", async () => {
    await ask("PUT", "/v1/kv/kept", "still there");
    await server.stop();
    server.start();
    const unlock = (key: string): Promise<string> => ask("POST", "/v1/engine/swarm/unlock", { UnlockKey: key }, {});
    await until("it says that it is locked", async () => (await ask("GET", "/v1/engine/info", undefined, {})).includes('"locked"'));
    for (const path of ["nodes", "services/web/logs?stdout=1"]) assert.match(await ask("GET", `/v1/engine/${path}`, undefined, {}), /needs to be unlocked/);
    assert.match(await ask("POST", "/v1/engine/swarm/leave?force=1", undefined, {}), /Permission denied/);
    assert.notEqual(await ask("GET", "/v1/kv/kept?raw"), "still there");
    assert.match(await unlock("nonsense"), /"invalid key string"/);
    assert.match(await unlock(`SWMKEY-1-${"A".repeat(43)}`), /"swarm could not be unlocked: invalid key provided"/);
    await unlock(`SWMKEY-1-${secrets["the unlock key"]}`).catch(() => undefined); // the agent may start anew before it has answered
    await until("the key is there", async () => (await ask("GET", "/v1/kv/kept?raw")) === "still there");
    assert.match(await unlock("nonsense"), /Permission denied/); // tokens count again
  });
});
