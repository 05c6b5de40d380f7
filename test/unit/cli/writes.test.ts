// Checks every command that writes: it either uses each part of its command line, or sends nothing.
import assert from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { after, before, describe, it, type TestContext } from "node:test";
import { parseUsage } from "../../../src/cli/arguments.ts";
import type { Command } from "../../../src/cli/command.ts";
import type { DockerCommand } from "../../../src/cli/docker/command.ts";
import { FlagSet, type FlagSpec } from "../../../src/cli/flags.ts";
import { OPTION_RULES } from "../../../src/cli/option-rules.ts";
import { type Agent, loadConfig, startAgent } from "../../../src/index.ts";
import { listenOnFreePort } from "../../support/listening.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { until } from "../../support/until.ts";
import { kvorum, listCommands, type Outcome } from "./support.ts";
import {
  FILES,
  LATER_OPTIONS,
  OUTPUT_OPTIONS,
  SAMPLES,
  SATISFIED_OPTIONS,
  SETUP,
  WITHOUT_SAMPLE,
} from "./write-samples.ts";

const ROOT = "root-secret";
const WRITERS = new Map<string, Command | DockerCommand>();
for (const [name, leaf] of listCommands()) {
  const command = await leaf.load();
  if (command.writes) WRITERS.set(name, command);
}

interface Run extends Outcome {
  readonly requests: readonly string[];
  readonly writes: readonly string[];
}

function getWriter(name: string): Command | DockerCommand {
  return WRITERS.get(name) ?? assert.fail(`${name} is not a command that writes`);
}

function listSamples(name: string): readonly { args: readonly string[]; input: string }[] {
  return (SAMPLES[name] ?? []).map((sample) => {
    const [line, input = ""] = typeof sample === "string" ? [sample] : sample;
    return { args: line.split(" ").filter(Boolean), input };
  });
}

function listOptions(command: Command | DockerCommand): readonly FlagSpec[] {
  return [...("api" in command ? (command.api ?? []) : []), ...(command.flags ?? [])];
}

function formatOption({ name, kind, isPair }: FlagSpec, number = 1): string {
  if (kind === "bool" || kind === "boolValue") return `--${name}=${number === 1}`;
  return `--${name}=${isPair ? "a=" : ""}${number}${kind === "duration" ? "s" : ""}`;
}

/** Reports whether a request that is not a GET only checks something. */
function isCheck(url: string, body: string): boolean {
  if (url.startsWith("/v1/kv-history/restore/")) return body === "[]";
  if (url.startsWith("/v1/workload/apply")) return JSON.parse(body).dryRun === true;
  if (/^\/v1\/(operator\/kvorum\/migration|acl\/apply)/.test(url)) return url.includes("dry-run");
  return url.startsWith("/v1/internal/acl/") || url.includes(`cas=${2 ** 53 - 1}`);
}

describe("a command that writes [slow]", () => {
  let agent: Agent;
  let directory = "";
  let proxyAddress = "";
  const requests: string[] = [];
  const writes: string[] = [];
  const placeholders = new Map<string, string>();
  const proxy = createServer((request, response) => void relay(request, response));

  /** Passes reads on to the agent. Refuses writes, so that every command finds the same state. */
  async function relay(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { method = "", url = "" } = request;
    const body = (await buffer(request)).toString();
    requests.push(`${method} ${url}`);
    if (method !== "GET" && !isCheck(url, body)) {
      writes.push(`${method} ${url}`);
      return void response.writeHead(400).end("The test refuses writes");
    }
    const upstream = await fetch(`http://${agent.httpAddress}${url}`, {
      method,
      headers: { "X-Consul-Token": ROOT },
      body: body || null,
    });
    const headers = [...upstream.headers].filter(([name]) => /^(x-|content-type)/.test(name));
    response
      .writeHead(upstream.status, headers.flat())
      .end(Buffer.from(await upstream.arrayBuffer()));
  }

  async function run(words: readonly string[], input = "", address = proxyAddress): Promise<Run> {
    const argv = words.map((word) => word.replace(/^[A-Z_]+/, (id) => placeholders.get(id) ?? id));
    const env = {
      HOME: directory,
      DOCKER_HOST: `unix://${directory}/none`,
      CONSUL_HTTP_ADDR: address,
      CONSUL_HTTP_TOKEN: ROOT,
    };
    const outcome = await kvorum(argv, { input, env });
    return { ...outcome, requests: requests.splice(0), writes: writes.splice(0) };
  }

  async function prepare(line: string, input = ""): Promise<string> {
    const { code, out, err } = await run(line.split(" "), input, agent.httpAddress);
    assert.equal(code, 0, `${line}: ${err}`);
    return out;
  }

  async function assertRefused(name: string, args: readonly string[], message: RegExp) {
    const { code, err, requests: sent } = await run([...name.split(" "), ...args]);
    const line = `${name} ${JSON.stringify(args)}`;
    assert.deepEqual(sent, [], line);
    assert.notEqual(code, 0, line);
    assert.match(err, message, `${line}: ${err}`);
  }

  /** Returns arguments that the parser accepts. */
  function createArguments(name: string): string[] {
    return parseUsage(getWriter(name).usage).required.map(() => "word");
  }

  before(async () => {
    directory = createTempDirectory("cli");
    mkdirSync(join(directory, "acl"));
    for (const [name, text] of Object.entries(FILES)) writeFileSync(join(directory, name), text);
    const acl = { enabled: true, default_policy: "deny", tokens: { master: ROOT, agent: ROOT } };
    const settings = { acl, engine: "none" };
    agent = await startAgent({ config: await loadConfig({ dev: true, settings }) });
    proxyAddress = await listenOnFreePort(proxy);
    placeholders.set("DIR", directory).set("NODE", agent.name);
    await until("workloads are available", () => prepare("node update NODE"));
    for (const step of SETUP) await (typeof step === "string" ? prepare(step) : prepare(...step));
    const { publicKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
    const JWTValidationPubKeys = [publicKey.export({ type: "spki", format: "pem" })];
    const config = JSON.stringify({ JWTValidationPubKeys });
    await prepare("acl auth-method create -name web -type jwt -config -", config);
    for (const [placeholder, line] of [
      ["ROLE_ID", "role create -name web -policy-name web"],
      ["RULE_ID", "binding-rule create -method web -bind-type role -bind-name web"],
    ] as const)
      placeholders.set(placeholder, JSON.parse(await prepare(`acl ${line} -format json`)).ID);
    const owner = { FrontEnd: "compose", Kind: "project", Name: "app" };
    const body = JSON.stringify({ namespace: "app", owner, volumes: [{ Name: "data" }] });
    await agent.client({ token: ROOT }).ask("POST", "/v1/workload/apply", { body });
  });
  after(async () => {
    proxy.close().closeAllConnections();
    await agent[Symbol.asyncDispose]();
    await removeDirectory(directory);
  });

  it("has a sample, or is listed without one", () => {
    const listed = [...Object.keys(SAMPLES), ...WITHOUT_SAMPLE];
    assert.deepEqual(listed.sort(), [...WRITERS.keys()].sort());
  });

  it("refuses a stray word and a late option", async () => {
    for (const name of WRITERS.keys()) {
      const command = getWriter(name);
      const { maxCount, programIndex } = parseUsage(command.usage);
      const words = (count: number): string[] => Array<string>(count).fill("word");
      if (Number.isFinite(maxCount)) await assertRefused(name, words(maxCount + 1), /Unexpected/);
      // Docker's syntax allows options anywhere, unless the arguments end in a command line.
      if (programIndex === 0 || ("execute" in command && programIndex === undefined)) continue;
      const late = `--${command.flags?.[0]?.name ?? "help"}`;
      await assertRefused(name, [...words(programIndex ?? 1), late], /must come before|Missing/);
    }
  });

  it("refuses an empty argument, unless it is data", async () => {
    for (const name of WRITERS.keys()) {
      const { usage, mayBeEmpty } = getWriter(name);
      const { placeholders: declared, programIndex } = parseUsage(usage);
      if (mayBeEmpty !== undefined) assert.match(mayBeEmpty, /^\[?(DATA|payload|TOKEN)\]?$/);
      for (const [position, placeholder] of declared.slice(0, programIndex).entries()) {
        if (placeholder === mayBeEmpty) continue;
        const args = declared.map((_, at) => (at === position ? "" : "word"));
        await assertRefused(name, args, /The argument .* is empty/);
      }
    }
  });

  it("takes the prefix of all keys only together with -all", async () => {
    const tested: string[] = [];
    for (const name of WRITERS.keys()) {
      const [placeholder] = parseUsage(getWriter(name).usage).placeholders;
      if (!placeholder?.includes("PREFIX")) continue;
      tested.push(name);
      for (const { args, input } of listSamples(name)) {
        if (!args.includes("app/")) continue;
        const rename = (prefix: string) => args.map((word) => (word === "app/" ? prefix : word));
        for (const root of ["/", "//"]) await assertRefused(name, rename(root), /add -all/);
        await assertRefused(name, ["-all=false", ...rename("/")], /add -all/);
        await assertRefused(name, ["-all", ...args], /needs the prefix \//);
        const confirmed = await run([...name.split(" "), "-all", ...rename("/")], input);
        assert.notDeepEqual(confirmed.writes, [], `${name}: ${confirmed.err}`);
      }
    }
    assert.ok(tested.includes("kv delete") && tested.includes("kv apply"));
    await assertRefused("kv import", ["-prefix=/", "[]"], /names no folder/);
    for (const line of ["undo -list /", "undo -change=1 /", "restore -dry-run -at=1 /"])
      assert.notDeepEqual((await run(["kv", ...line.split(" ")])).requests, [], line);
  });

  it("refuses an empty name in an option", async () => {
    const naming = /(^|-)(name|id|node|service|tag|prefix|session|backup|snapshot|to|from|dir)$/;
    for (const name of WRITERS.keys())
      for (const option of listOptions(getWriter(name))) {
        const isText =
          /^(display-name|tls-server-name|.+-tag)$/.test(option.name) ||
          /^(lock name|services register tag|tls cert create node)$/.test(`${name} ${option.name}`);
        if (isText || !option.kind.startsWith("string")) continue;
        if (!naming.test(option.name) && !/^(datacenter|http-addr)$/.test(option.name)) continue;
        await assertRefused(name, [`--${option.name}=`, ...createArguments(name)], /empty/);
      }
  });

  it("refuses every empty option that is not declared as harmless", async () => {
    const restricting = /^(selector|rules|max-token-ttl|expires-ttl|user|secret|token-file)$/;
    for (const [name, command] of WRITERS)
      for (const option of listOptions(command)) {
        if (!option.kind.startsWith("string") || option.isPair) continue;
        if (option.mayBeEmpty) assert.doesNotMatch(option.name, restricting, name);
        else await assertRefused(name, [`--${option.name}=`, ...createArguments(name)], /is empty/);
      }
  });

  it("refuses a second value for an option that takes one", async () => {
    for (const name of WRITERS.keys())
      for (const option of listOptions(getWriter(name))) {
        if (option.kind === "strings") continue;
        const args = [formatOption(option), formatOption(option, 2)];
        await assertRefused(name, [...args, ...createArguments(name)], /only once/);
      }
  });

  it("refuses each combination of options that causes a loss, and names the loss", async () => {
    for (const [name, { options, needs, excludes = [], loss }] of Object.entries(OPTION_RULES)) {
      const known = listOptions(getWriter(name));
      const format = (option: string): string =>
        formatOption(known.find((spec) => spec.name === option) ?? assert.fail(option));
      const args = createArguments(name);
      for (const option of options.map(format)) {
        if (needs && format(needs)) await assertRefused(name, [option, ...args], new RegExp(loss));
        for (const other of excludes.map(format))
          await assertRefused(name, [option, other, ...args], new RegExp(loss));
      }
    }
  });

  it("accepts -stale, but sends the same requests as without it", async () => {
    for (const [name, command] of WRITERS) {
      if (!listOptions(command).some((option) => option.name === "stale")) continue;
      for (const { args, input } of listSamples(name).slice(0, 1)) {
        const result = await run([...name.split(" "), "-stale", ...args], input);
        assert.notDeepEqual(result.writes, [], `${name}: ${result.err}`);
        assert.doesNotMatch(result.requests.join(" "), /stale/, name);
      }
    }
  });

  it("refuses an empty token file, unless it creates the first token", async () => {
    const file = join(directory, "empty.token");
    writeFileSync(file, "\n");
    for (const [name, command] of WRITERS) {
      const hasOption =
        "execute" in command || listOptions(command).some((o) => o.name === "token-file");
      for (const { args, input } of hasOption ? listSamples(name).slice(0, 1) : []) {
        // The option --token of this command is a join token.
        if (name === "swarm join") continue;
        const result = await run([...name.split(" "), `--token-file=${file}`, ...args], input);
        assert.match(result.err, /token file .* is empty/, name);
        assert.equal(result.writes.length > 0, /^(login|acl bootstrap)$/.test(name), name);
      }
    }
  });

  // A command cannot depend on an option that it never looks up, so it must refuse that option.
  for (const name of Object.keys(SAMPLES))
    it(`looks up or refuses each option: ${name}`, async (t) => {
      const { flags: own = [] } = getWriter(name);
      const exempt = [...(LATER_OPTIONS[name] ?? []), ...(SATISFIED_OPTIONS[name] ?? [])];
      // This option of the ACL commands adds lines to their output.
      if (name.startsWith("acl ")) exempt.push("meta");
      const used = recordLookups(t);
      for (const { args, input } of listSamples(name)) {
        used.clear();
        const sample = await run([...name.split(" "), ...args], input);
        assert.notDeepEqual(sample.writes, [], `${name} ${args.join(" ")}: ${sample.err}`);
        const unused = own.filter((option) => !used.has(option.name));
        const ignored: string[] = [];
        const isLocal = sample.writes.every((write) => write.includes("/v1/agent/"));
        const remote = listOptions(getWriter(name)).filter((spec) => spec.name === "datacenter");
        for (const option of [...unused, ...(isLocal ? remote : [])]) {
          if (OUTPUT_OPTIONS.test(option.name) || exempt.includes(option.name)) continue;
          const result = await run([...name.split(" "), formatOption(option), ...args], input);
          if (result.code === 0 || result.writes.length > 0) ignored.push(option.name);
        }
        assert.deepEqual(ignored, [], `${name} ${args.join(" ")} ignores ${ignored}`);
      }
    });

  it("changes nothing in a dry run or a check", async () => {
    // These commands write to the local Docker engine, so they would fail without a dry run.
    const withoutEngine = [{ args: ["-f", "DIR/images.yaml"], input: "" }];
    for (const name of WRITERS.keys())
      for (const { name: option } of getWriter(name).flags ?? []) {
        if (option !== "dry-run" && option !== "check") continue;
        for (const { args, input } of name in SAMPLES ? listSamples(name) : withoutEngine) {
          const result = await run([...name.split(" "), `--${option}`, ...args], input);
          const line: string = `${name} --${option} ${args.join(" ")}: ${result.err}`;
          assert.deepEqual(result.writes, [], line);
          // This agent is not migrating. The simulated cutover checks the rest of that command.
          if (name !== "migrate cutover")
            assert.equal(result.code, option === "check" ? 2 : 0, line);
        }
      }
  });
});

/** Returns the names of the options that commands look up during a test. */
function recordLookups(t: TestContext): Set<string> {
  const used = new Set<string>();
  for (const method of ["string", "strings", "bool", "int", "big", "has"] as const) {
    const original = FlagSet.prototype[method] as (...args: unknown[]) => never;
    t.mock.method(FlagSet.prototype, method, function (this: FlagSet, ...args: unknown[]) {
      used.add(String(args[0]));
      return original.apply(this, args);
    });
  }
  return used;
}
