import assert from "node:assert/strict";
import { existsSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it, type TestContext } from "node:test";
import { findClosedPort } from "../../support/listening.ts";
import {
  createTempDirectory,
  isAlive,
  RunningProgram,
  removeDirectory,
} from "../../support/processes.ts";
import { PROGRAM } from "../../support/programs.ts";
import { until } from "../../support/until.ts";
import { agent, json, ROOT, useAclAgent } from "../api/consul/acl-agent.ts";
import { startCommand } from "./running-command.ts";
import { kvorum } from "./support.ts";

/** Appends its PID and two variables to the file `$1`, and then waits. */
const RECORD_AND_WAIT = 'echo "$$ $A $B" >> "$1"; exec sleep 600';
const SECRET = "§ecret";

describe("kvorum env [slow]", () => {
  let directory = "";
  let fileCount = 0;
  useAclAgent();
  before(() => {
    directory = createTempDirectory("env");
  });
  after(() => removeDirectory(directory));

  const createPath = () => join(directory, `file-${++fileCount}`);
  const getEnv = () => ({
    PATH: process.env["PATH"] ?? "",
    CONSUL_HTTP_ADDR: agent.httpAddress ?? "",
    CONSUL_HTTP_TOKEN: ROOT,
  });
  const run = (args: readonly string[], env = {}) =>
    kvorum(["env", ...args], { env: { ...getEnv(), ...env } });
  const readLines = (path: string) =>
    existsSync(path) ? readFileSync(path, "utf8").split("\n").slice(0, -1) : [];

  async function put(key: string, value: object | string): Promise<void> {
    using client = agent.client({ token: ROOT });
    const isRaw = typeof value === "string" || Buffer.isBuffer(value);
    await client.kv.put(key, isRaw ? value : JSON.stringify(value));
  }

  /** Runs a program to its end, and returns its variables whose names begin with `T_`. */
  async function readVariables(options: readonly string[], env = {}) {
    const path = createPath();
    const script = "fs.writeFileSync(process.argv[1], JSON.stringify(process.env))";
    const { code, err } = await run([...options, "--", process.execPath, "-e", script, path], env);
    assert.equal(code, 0, err);
    const variables = Object.entries(JSON.parse(readFileSync(path, "utf8")));
    return Object.fromEntries(variables.filter(([name]) => name.startsWith("T_")));
  }

  async function start(t: TestContext, options: string, script = RECORD_AND_WAIT, env = {}) {
    const path = createPath();
    const argv = ["env", ...options.split(" "), "--", "sh", "-c", script, "sh", path];
    const command = startCommand(t, argv, { ...getEnv(), ...env });
    const listPids = () => readLines(path).map((line) => Number.parseInt(line, 10));
    const listStarts = () => readLines(path).map((line) => line.replace(/^\d+ /, "").trim());
    await until("the program starts", () => listStarts().length > 0);
    return { command, listPids, listStarts };
  }

  it("passes each value as text, from documents and folders", async () => {
    const text = "$(exit 1) `a` 'b' \"c\" \\ é\n";
    const base = { db: { "max-size": 5, tls: false }, text, hosts: ["a", 1], gone: 1, none: {} };
    await put("forms/base", base);
    await put("forms/own", '\ufeff{"gone": null, "big": 9007199254740993}\r\n');
    await put("forms/keys/db/tls", "010");
    const layers = ["base", "own", "keys/"].map((name) => `-from=forms/${name}`);
    assert.deepEqual(await readVariables([...layers, "-from=optional:absent", "-prefix=T_"]), {
      T_DB_MAX_SIZE: "5",
      T_DB_TLS: "010",
      T_TEXT: text,
      T_HOSTS: '["a",1]',
      T_BIG: "9007199254740993",
    });
  });

  const large = Object.fromEntries(Array.from("abc", (name) => [name, "x".repeat(100_000)]));
  for (const [title, value, cause] of [
    ["names that collide", { db: { host: SECRET }, "db-host": 1 }, /db-host: .*DB_HOST.* db\/host/],
    ["an inherited name", { path: SECRET }, /inherited variable PATH.*-allow=PATH/],
    ["a name that loads code", { ld: { preload: SECRET } }, /LD_PRELOAD, which selects/],
    ["a name that begins with a digit", { 404: SECRET }, /must begin with a letter/],
    ["a NUL byte", { a: `${SECRET}\0` }, /at a: .*NUL/],
    ["a long value", { a: SECRET.repeat(20_000) }, /at most 128 KiB/],
    ["a long path", { ["a".repeat(1_025)]: SECRET }, /more than 1024 characters/],
    ["too many bytes", { other: large }, /more than 512 KiB/],
    ["a list", [SECRET], /must be a JSON object/],
    ["a value that is not JSON", SECRET, /not JSON.*line 1, column 1/],
  ] as const)
    it(`refuses ${title}, and quotes no value`, async () => {
      await put("refused/base", large);
      await put("refused/own", value);
      const path = createPath();
      const layers = ["-from=refused/base", "-from=refused/own"];
      const { code, err } = await run([...layers, "--", "touch", path]);
      assert.match(err, cause);
      assert.doesNotMatch(err, /§|ecret/);
      assert.deepEqual([code, existsSync(path)], [1, false]);
    });

  it("refuses settings that are missing, denied or not text, and invalid options", async () => {
    await put("bytes/a", Buffer.of(255));
    for (const [options, cause] of [
      ["-from=missing", /missing: no such key/],
      ["-from=missing/", /the folder has no keys/],
      ["-from=bytes", /it is a folder\. Add a final slash/],
      ["-from=bytes/", /bytes\/a: .*UTF-8/],
      ["-from=optional:missing -token=", /Missing permission/],
      ["-from=/", /empty name/],
      ["-once", /-from/],
      ["-from=a -prefix=", /-prefix must/],
      ["-from=a -prefix=shop/f", /-from=shop\/f\/\n/],
      ["-from=a -upcase=false", /always sanitized and in upper case/],
      ["-from=a -service-query=web", /either -from, or/],
      ["-from=a -token=deleted", /ACL not found.*Use a valid token/s],
      ["-from=a -wait=-1s", /-wait must/],
    ] as const) {
      const { code, err } = await run([...options.split(" "), "--", "true"]);
      assert.match(err, cause);
      assert.equal(code, 1);
    }
  });

  it("replaces an inherited variable that -allow names, and keeps the others", async () => {
    await put("allowed", { t_a: "new" });
    const inherited = { T_A: "old", T_B: "old" };
    const variables = await readVariables(["-from=allowed", "-allow=T_A"], inherited);
    assert.deepEqual(variables, { T_A: "new", T_B: "old" });
  });

  it("exits with the status that a shell would report", async () => {
    await put("empty", {});
    // An unreadable directory in the path would make a missing program a forbidden one.
    const env = { PATH: "/usr/bin:/bin" };
    for (const [words, code] of [
      [["sh", "-c", "exit 7"], 7],
      [["sh", "-c", "kill -KILL $$"], 137],
      [["no-such-program"], 127],
      [[directory], 126],
      [[`${process.execPath}/below`], 126],
    ] as const)
      assert.equal((await run(["-from=empty", "--", ...words], env)).code, code, words.join(" "));
  });

  it("restarts once for a transaction, and not for a change that leaves the variables", async (t) => {
    await put("txn/base", { a: 1, b: 0 });
    await put("txn/own", { b: 1 });
    const { command, listStarts } = await start(t, "-from=txn/base -from=txn/own -wait=0s");
    await put("txn/base", { a: 1, b: "hidden by the next layer" });
    using client = agent.client({ token: ROOT });
    for (const count of [2, 3, 4]) {
      await client.transaction([
        { verb: "set", key: "txn/base", value: `{"a": ${count}}` },
        { verb: "set", key: "txn/own", value: `{"b": ${count}}` },
      ]);
      await until("the program restarts", () => listStarts().length >= count);
    }
    assert.deepEqual(listStarts(), ["1 1", "2 2", "3 3", "4 4"]);
    assert.equal(command.output.match(/Restarting the program for a change of A, B\n/g)?.length, 3);
    assert.equal(await command.stop(), 130);
  });

  it("kills a descendant that ignores SIGTERM, and then starts with the newest values", async (t) => {
    await put("stubborn", { a: 1 });
    const script = `sh -c 'trap "" TERM; echo "$$ $A" >> "$0"; exec sleep 600' "$1" & wait`;
    const options = "-from=stubborn -wait=0s -kill-timeout=1s";
    const { listPids, listStarts } = await start(t, options, script);
    t.after(() =>
      listPids()
        .filter(isAlive)
        .map((pid) => process.kill(pid, "SIGKILL")),
    );
    await put("stubborn", { a: 2 });
    await until("the program restarts", () => listStarts().includes("2"));
    assert.equal(isAlive(listPids()[0] ?? 0), false);
  });

  it("keeps the program through a deleted key, invalid settings and a rotated token", async (t) => {
    const Rules = 'key_prefix "kept/" { policy = "read" }';
    await json("PUT acl/policy", { Name: "kept", Rules });
    const createToken = () => json("PUT acl/token", { Policies: [{ Name: "kept" }] });
    const [first, second] = [await createToken(), await createToken()];
    const tokenFile = createPath();
    writeFileSync(tokenFile, first.SecretID);
    await put("kept/own", { a: 1 });
    const options = `-from=kept/own -from=optional:kept/extra -wait=0s -token-file=${tokenFile}`;
    const { command, listStarts } = await start(t, options);
    await json("DELETE kv/kept/own");
    await until("the deletion is logged", () => command.output.includes("no such key"));
    await put("kept/own", { a: 2, A: 3 });
    await until("the collision is logged", () => command.output.includes("Rename one"));
    await json(`DELETE acl/token/${first.AccessorID}`);
    await until("the refusal is logged", () => command.output.includes("403"));
    await put("kept/own", { a: 4 });
    writeFileSync(tokenFile, `${second.SecretID}\r\n`);
    await until("the program restarts", () => listStarts().length > 1);
    assert.deepEqual(listStarts(), ["1", "4"]);
    assert.equal(command.output.match(/403/g)?.length, 1);
    assert.match(command.output, /current again/);
    assert.ok(command.output.includes(`Write a valid token to ${tokenFile}`), command.output);
  });

  it("starts without an agent only from its private cache file", async () => {
    await put("cached/base", { a: 1 });
    await put("cached/keys/b", "2");
    const cacheFile = createPath();
    const options = ["-from=cached/base", "-from=cached/keys/", "-prefix=T_"];
    const cached = [...options, `-cache-file=${cacheFile}`];
    const offline = { CONSUL_HTTP_ADDR: `127.0.0.1:${await findClosedPort()}` };
    assert.match((await run([...cached, "true"], offline)).err, /connection refused/);
    await readVariables([...cached, "-once"]);
    assert.equal(statSync(cacheFile).mode & 0o077, 0);
    assert.deepEqual(await readVariables(cached, offline), { T_A: "1", T_B: "2" });
    const { code, err } = await run([...cached, "false"], offline);
    assert.match(err, /^kvorum env: Using the last valid settings\. .*connection refused\n$/);
    assert.equal(code, 1);
  });

  it("returns to the previous settings if the program fails after a change", async (t) => {
    await put("revert", { a: 1 });
    const options = `-from=revert -wait=0s -cache-file=${createPath()}`;
    const script = 'echo "$$ $A" >> "$1"; [ "$A" -gt 0 ] 2> /dev/null && exec sleep 600';
    const { command, listStarts } = await start(t, options, script);
    await put("revert", { a: SECRET });
    await until("the program starts again", () => listStarts().length === 3);
    assert.match(command.output, /failed after a change of A \(exit status 2\).*previous/);
    assert.doesNotMatch(command.output, /ecret/);
    await put("revert", { a: SECRET, unset: null });
    await put("revert", { a: 2 });
    await until("the next change applies", () => listStarts().includes("2"));
    assert.deepEqual(listStarts(), ["1", SECRET, "1", "2"]);
  });

  it("saves only settings with which the program has stayed up or succeeded", async (t) => {
    await put("proven", { t_a: 1 });
    const cacheFile = createPath();
    const options = ["-from=proven", "-wait=0s", `-cache-file=${cacheFile}`];
    assert.equal((await run([...options, "false"])).code, 1);
    assert.equal(existsSync(cacheFile), false);
    const script = 'echo "$$ $T_A" >> "$1"; [ "$T_A" = 1 ] && exec sleep 600';
    const { command, listStarts } = await start(t, options.join(" "), script);
    await until("the settings are saved", () => existsSync(cacheFile));
    await put("proven", { t_a: 2 });
    await until("the program starts again", () => listStarts().length === 3);
    await command.stop();
    const offline = { CONSUL_HTTP_ADDR: `127.0.0.1:${await findClosedPort()}` };
    assert.deepEqual(await readVariables(options, offline), { T_A: "1" });
  });

  it("exits if the program also fails with the previous settings", async (t) => {
    await put("hopeless", { a: 1 });
    const script = '[ -e "$1" ] && exit 4; echo "$$ $A" >> "$1"; exec sleep 600';
    const { command } = await start(t, "-from=hopeless -wait=0s", script);
    await put("hopeless", { a: 2 });
    await until("the command ends", () => command.code !== undefined);
    assert.equal(command.code, 4);
    assert.match(command.output, /previous settings/);
  });

  it("stops the program if the command is killed", async (t) => {
    await put("orphan", { a: 1 });
    const path = createPath();
    const args = ["env", "-from=orphan", "-wait=0s", "--", "sh", "-c", RECORD_AND_WAIT, "sh", path];
    const logFile = createPath();
    const command = new RunningProgram({ command: PROGRAM, args, logFile, env: getEnv() });
    const listPids = () => readLines(path).map((line) => Number.parseInt(line, 10));
    t.after(async () => {
      await command.terminate();
      for (const pid of listPids().filter(isAlive)) process.kill(pid, "SIGKILL");
    });
    await until("the program starts", () => listPids().length === 1);
    await put("orphan", { a: 2 });
    await until("the program restarts", () => listPids().length === 2);
    process.kill(command.pid, "SIGKILL");
    await until("the program ends", () => !listPids().some(isAlive));
  });

  it("forwards signals, and restarts nothing after SIGTERM", async (t) => {
    await put("signals", { a: 1 });
    const [path, exitFile] = [createPath(), createPath()];
    const traps = ["HUP", "USR1", "USR2", "TERM"].map((name) => `trap 'echo ${name}' ${name}`);
    const script = `${traps.join("; ")}; echo start; until [ -e "$0" ]; do sleep 0.05; done; exit 3`;
    const args = ["env", "-from=signals", "-wait=0s", "--", "sh", "-c", script, exitFile];
    const program = new RunningProgram({ command: PROGRAM, args, logFile: path, env: getEnv() });
    t.after(() => {
      writeFileSync(exitFile, "");
      return program.terminate();
    });
    await until("the program starts", () => program.log().includes("start"));
    for (const name of ["HUP", "USR1", "USR2", "TERM"] as const) {
      program.signal(`SIG${name}`);
      await until(`${name} arrives`, () => program.log().includes(name));
    }
    await put("signals", { a: 2 });
    await put("signals", "invalid");
    await until("both changes have arrived", () => program.log().includes("not JSON"));
    writeFileSync(exitFile, "");
    assert.equal((await program.exited).code, 3);
    assert.doesNotMatch(program.log(), /Restarting/);
  });
});
