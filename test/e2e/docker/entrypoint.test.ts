import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { chmodSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it, type TestContext } from "node:test";
import { COMMANDS } from "../../../src/cli/commands.ts";
import { ROOT } from "../../architecture/files.ts";
import { cannotRun } from "../../support/missing.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";

const SCRIPT = join(ROOT, "packaging", "docker", "entrypoint.sh");

describe("the image entrypoint", () => {
  let directory = "";

  before(() => {
    directory = createTempDirectory("image");
    const program = join(directory, "program");
    writeFileSync(program, '#!/bin/sh\nfor word in "$@"; do printf "[%s]" "$word"; done\n');
    chmodSync(program, 0o755);
  });
  after(() => removeDirectory(directory));

  function start(argv: readonly string[], env: Readonly<Record<string, string>> = {}): string {
    const own = {
      KVORUM_PROGRAM: join(directory, "program"),
      CONSUL_DATA_DIR: join(directory, "data"),
      CONSUL_CONFIG_DIR: join(directory, "config"),
    };
    const { stdout, stderr, status } = spawnSync("sh", [SCRIPT, ...argv], {
      encoding: "utf8",
      env: { PATH: process.env["PATH"] ?? "", ...own, ...env },
    });
    assert.equal(status, 0, stderr);
    return stdout;
  }
  const directories = (): string =>
    `[-data-dir=${join(directory, "data")}][-config-dir=${join(directory, "config")}]`;

  it("passes Consul image arguments to the agent and adds the data and config directories", () => {
    assert.equal(
      start(["agent", "-dev", "-join=10.0.0.1"]),
      `[agent]${directories()}[-dev][-join=10.0.0.1]`,
    );
    assert.equal(start(["-server", "-bootstrap"]), `[agent]${directories()}[-server][-bootstrap]`);
  });

  it("passes the agent's directories to recover", () => {
    assert.equal(start(["recover", "-yes"]), `[recover]${directories()}[-yes]`);
  });

  it("binds to the interfaces set in the environment", () => {
    const out = start(["agent"], { CONSUL_BIND_INTERFACE: "eth0", CONSUL_CLIENT_INTERFACE: "lo" });
    assert.ok(
      out.endsWith(
        `[agent]${directories()}[-bind={{ GetInterfaceIP "eth0" }}][-client={{ GetInterfaceIP "lo" }}]`,
      ),
      out,
    );
  });

  it("writes CONSUL_LOCAL_CONFIG verbatim to the config directory", () => {
    const config = '{"datacenter": "x y", "a\\\\b": 1}';
    start(["agent"], { CONSUL_LOCAL_CONFIG: config });
    assert.equal(readFileSync(join(directory, "config", "local.json"), "utf8"), config);
  });

  it("prefers KVORUM_ variables over CONSUL_ variables", () => {
    assert.match(
      start(["agent"], { KVORUM_BIND_INTERFACE: "eth1", CONSUL_BIND_INTERFACE: "eth0" }),
      /GetInterfaceIP "eth1"/,
    );
  });

  it("runs other Kvorum commands and arbitrary programs", () => {
    for (const command of Object.keys(COMMANDS).filter(
      (name) => !["agent", "recover"].includes(name),
    ))
      assert.equal(start([command, "a b"]), `[${command}][a b]`);
    assert.equal(start(["consul", "members"]), "[members]");
    assert.equal(start(["echo", "hi"]), "hi\n");
    assert.equal(start(["--version"]), "[--version]");
  });

  it("runs as CONSUL_UID and chowns the directories unless permission management is disabled", (t: TestContext) => {
    if (process.getuid?.() !== 0) return cannotRun(t, "root (users of the image)");
    chmodSync(directory, 0o755);
    const whoami = join(directory, "whoami");
    writeFileSync(whoami, "#!/bin/sh\nid -u; id -g; id -G\n", { mode: 0o755 });
    const env = { KVORUM_PROGRAM: whoami, CONSUL_LOCAL_CONFIG: "{}" };
    assert.equal(
      start(["agent"], { ...env, CONSUL_UID: "7001", CONSUL_GID: "7002" }),
      "7001\n7002\n7002\n",
    );
    for (const path of ["data", "config", "config/local.json"])
      assert.equal(statSync(join(directory, path)).uid, 7001);
    assert.match(
      start(["agent"], { ...env, CONSUL_UID: "7001", CONSUL_DISABLE_PERM_MGMT: "" }),
      /^0\n0\n/,
    );
  });

  it("replaces root's home directory when it changes the user, but keeps another", (t: TestContext) => {
    if (process.getuid?.() !== 0) return cannotRun(t, "root (users of the image)");
    chmodSync(directory, 0o755);
    const home = join(directory, "home");
    writeFileSync(home, "#!/bin/sh\nprintenv HOME\n", { mode: 0o755 });
    const env = { KVORUM_PROGRAM: home, CONSUL_UID: "7001" };
    assert.equal(start(["agent"], { ...env, HOME: "/root" }), "/\n");
    assert.equal(start(["agent"], { ...env, HOME: "/data" }), "/data\n");
  });

  it("allows ports below 1024 when CONSUL_ALLOW_PRIVILEGED_PORTS is set", (t: TestContext) => {
    if (process.getuid?.() !== 0) return cannotRun(t, "root (users of the image)");
    const capabilities = join(directory, "capabilities");
    writeFileSync(capabilities, "#!/bin/sh\ngrep CapEff /proc/self/status\n", { mode: 0o755 });
    const env = { KVORUM_PROGRAM: capabilities, CONSUL_UID: "7001" };
    assert.equal(start(["agent"], env), "CapEff:\t0000000000000000\n");
    assert.equal(
      start(["agent"], { ...env, CONSUL_ALLOW_PRIVILEGED_PORTS: "" }),
      "CapEff:\t0000000000000400\n",
    );
  });
});
