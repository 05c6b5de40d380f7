import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import type { RequestListener } from "node:http";
import { join } from "node:path";
import { after, before, describe, it, type TestContext } from "node:test";
import { parseUsage } from "../../../src/cli/arguments.ts";
import { type DockerCommand, runDockerCommand } from "../../../src/cli/docker/command.ts";
import { forwardTo, startProxy } from "../../support/agent-proxy.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { until } from "../../support/until.ts";
import { agent, json, ROOT, useAclAgent } from "../api/consul/acl-agent.ts";
import { startCommand } from "./running-command.ts";
import { listCommands } from "./support.ts";

/** A command keeps running if it has one of these names, or one of these flags. */
const LASTING_NAME = /\b(watch|lock|monitor|exec)$/;
const LASTING_FLAGS = ["follow", "wait", "detach", "duration"];

/** The arguments of those commands, unless they are Docker's. */
const ARGUMENTS: Readonly<Record<string, string>> = {
  "catalog watch": "consul",
  debug: "-capture=metrics -archive=false -output=DIRECTORY/debug",
  env: "-from=optional:app -- sleep 600",
  events: "-follow",
  exec: "true",
  "kv apply": "-wait -yes -document applied DIRECTORY/settings.json",
  "kv put": "-wait app/a 1",
  "kv retry": "-wait app/",
  "kv watch": "app/",
  lock: "job true",
  maint: "-disable -wait",
  template: "-dry -template=DIRECTORY/template",
  watch: "-type=key -key=app true",
};
/** This sends one request, and fails when its response ends. */
const SINGLE_REQUEST_COMMANDS = ["monitor"];

describe("a command with a token file [slow]", () => {
  let directory = "";
  let file = "";
  useAclAgent();
  before(() => {
    directory = createTempDirectory("token-file");
    file = join(directory, "token");
    writeFileSync(join(directory, "settings.json"), "{}");
    writeFileSync(join(directory, "template"), "{{ len nodes }}");
  });
  after(() => removeDirectory(directory));

  const createToken = (): Promise<{ AccessorID: string; SecretID: string }> =>
    json("PUT acl/token", { Policies: [{ Name: "global-management" }] });

  /** Starts a proxy that records each request's token, and replaces the file at the first one. */
  async function startRotatingProxy(t: TestContext, next: string) {
    const tokens: unknown[] = [];
    const listener: RequestListener = (request, response) => {
      // This request is part of a write, all of whose attempts use one token.
      if (request.url !== "/v1/status/idempotency") tokens.push(request.headers["x-consul-token"]);
      if (tokens.length === 1) writeFileSync(file, `${next}\n`);
      forwardTo(agent)(request, response);
    };
    const proxy = await startProxy(t, listener);
    writeFileSync(file, `${ROOT}\n`);
    const env = { HOME: directory, KVORUM_HTTP_ADDR: proxy.address };
    return { tokens, env, disconnect: () => proxy.switchTo(listener) };
  }

  it("has a sample if it keeps running", async () => {
    const names: string[] = [];
    for (const [name, { load }] of listCommands()) {
      const command = await load();
      const hasFlag = command.flags?.some((flag) => LASTING_FLAGS.includes(flag.name));
      if ("run" in command && (hasFlag || LASTING_NAME.test(name))) names.push(name);
    }
    assert.deepEqual(names.sort(), [...Object.keys(ARGUMENTS), ...SINGLE_REQUEST_COMMANDS].sort());
  });

  for (const [name, args] of Object.entries(ARGUMENTS))
    it(`changes to the file's new token: ${name}`, async (t) => {
      const { SecretID } = await createToken();
      const { tokens, env, disconnect } = await startRotatingProxy(t, SecretID);
      const argv = `${name} ${args}`.split(" ").map((word) => word.replace("DIRECTORY", directory));
      const command = startCommand(t, argv, { ...env, KVORUM_HTTP_TOKEN_FILE: file });
      await until("the command works", () => tokens.length > 1 || command.output !== "");
      // A stream needs no further request until its connection ends.
      if (tokens.length === 1 && /watch|events/.test(name)) disconnect();
      await until("a second request", () => tokens.length > 1 || command.code !== undefined);
      await command.stop();
      assert.deepEqual([tokens[0], ...new Set(tokens.slice(1))], [ROOT, SecretID], command.output);
    });

  it("changes to the file's new token: all of Docker's commands", async (t) => {
    const { tokens, env } = await startRotatingProxy(t, "next");
    const execute: DockerCommand["execute"] = async ({ api }) => {
      for (const route of ["leader", "peers"]) await api.client.call("GET", `/v1/status/${route}`);
      return 0;
    };
    const terminal = {
      env,
      write: assert.fail,
      print: assert.fail,
      error: assert.fail,
      input: assert.fail,
      onInterrupt: assert.fail,
    } as never;
    for (const [name, { load }] of listCommands()) {
      const command = await load();
      if (!("execute" in command)) continue;
      writeFileSync(file, "first");
      const words = parseUsage(command.usage).required.map(() => "word");
      await runDockerCommand({ ...command, execute }, ["--token-file", file, ...words], terminal);
      assert.deepEqual(tokens.splice(0), ["first", "next"], name);
    }
  });

  it("keeps the token of -token", async (t) => {
    const { tokens, env } = await startRotatingProxy(t, "next");
    const argv = ["lock", `-token=${ROOT}`, `-token-file=${file}`, "other", "true"];
    const command = startCommand(t, argv, env);
    await until("the command ends", () => command.code !== undefined);
    assert.deepEqual([command.code, ...new Set(tokens)], [0, ROOT]);
  });

  it("keeps its lock, its turn or its watch when the old token is deleted", async (t) => {
    const [old, next] = [await createToken(), await createToken()];
    writeFileSync(file, old.SecretID);
    const waiting: string[] = [];
    const proxy = await startProxy(t, (request, response) => {
      if (request.url?.includes("index=")) waiting.push(request.url);
      forwardTo(agent)(request, response);
    });
    const start = (line: string, address = agent.httpAddress) =>
      startCommand(t, line.split(" "), { KVORUM_HTTP_ADDR: address, KVORUM_HTTP_TOKEN_FILE: file });
    const holder = start("lock -verbose rotated sleep 600");
    const stream = start("kv watch rotated/");
    await until("the lock is held", () => holder.output.includes("Starting handler"));
    await until("the stream is open", () => stream.output.includes("synced"));
    const successor = start("lock -verbose rotated sleep 600", proxy.address);
    const watch = start("watch -type=key -key=rotated/value grep -q null", proxy.address);
    await until("both queries block", () => waiting.length >= 2);

    writeFileSync(file, next.SecretID);
    await json(`DELETE acl/token/${old.AccessorID}`);
    await json("PUT kv/rotated/value", 1);

    await until("the stream has the change", () => stream.output.includes('rotated/value "1"'));
    await until("the watch has the change", () => watch.code !== undefined);
    assert.equal(watch.output, "Error executing handler: exit status 1\n");
    assert.equal(await holder.stop(), 0, holder.output);
    assert.doesNotMatch(holder.output, /lost/);
    await until("the turn ends", () => successor.code ?? successor.output.includes("Starting"));
    assert.equal(successor.code, undefined, successor.output);
  });
});
