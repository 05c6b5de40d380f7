import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { freeLoopback } from "../../support/addresses.ts";
import { cannotRun } from "../../support/missing.ts";
import { createTempDirectory, RunningProgram, removeDirectory } from "../../support/processes.ts";
import { findPeerProgram, PROGRAM } from "../../support/programs.ts";
import { until } from "../../support/until.ts";
import { CONVERSATION } from "../../unit/cli/conversation.ts";
import { kvorum, type Outcome } from "../../unit/cli/support.ts";

const consul = findPeerProgram("usr/bin/consul");
const MISSING = "consul 1.8.7, to compare CLI output (scripts/peers)";

/**
 * Reports whether a command exits without contacting an agent. The output of such a command does
 * not depend on the agent.
 */
const isAgentIndependent = (line: readonly string[]): boolean =>
  line.includes("-http-addr=127.0.0.1:1") || line.includes("validate");

/** The line that Kvorum adds after Consul's error for a refused connection. */
const NO_AGENT_ADVICE = /^No agent is running at .*\n/m;

/** The line that Kvorum adds after Consul's error for too many arguments. */
const STRAY_ARGUMENT_ADVICE = /^Unexpected argument .*\n/m;

/** Consul's commands that first read `/v1/agent/self`. Kvorum's do not, so they need no `agent:read`. */
const PROBING_COMMANDS = ["event", "lock", "watch"];

/** Reduces the connection error of such a command to its cause. */
function omitFirstRequest([command = ""]: readonly string[], err: string): string {
  return PROBING_COMMANDS.includes(command) ? err.replace(/^.*(?=dial tcp )/, "") : err;
}

for (const { agent, program, lines } of [
  { agent: "Consul", program: consul, lines: CONVERSATION },
  {
    agent: "Kvorum",
    program: PROGRAM,
    lines: CONVERSATION.filter((line) => !isAgentIndependent(line)),
  },
]) {
  describe(`the CLI compared with Consul's, against a ${agent} agent`, () => {
    let directory = "";
    let address = "";
    let running: RunningProgram | undefined;

    before(async () => {
      if (consul === undefined || program === undefined) return;
      directory = createTempDirectory("peer");
      address = `${await freeLoopback()}.1`;
      running = new RunningProgram({
        command: program,
        args: ["agent", "-dev", `-bind=${address}`, `-client=${address}`, "-node=peer"],
        logFile: join(directory, "log"),
      });
      await until(
        "the agent is the leader",
        async () =>
          ((await (await fetch(`http://${address}:8500/v1/status/leader`)).json()) as string) !==
          "",
      );
      await until(
        "the agent is in the catalog",
        async () =>
          (
            (await (
              await fetch(`http://${address}:8500/v1/catalog/nodes`)
            ).json()) as readonly unknown[]
          ).length === 1,
      );
    });

    after(async () => {
      await running?.kill();
      if (directory !== "") removeDirectory(directory);
    });

    for (const line of lines) {
      it(`prints the same output for ${line.join(" ")}`, async (t) => {
        if (consul === undefined) return cannotRun(t, MISSING);
        const env = { CONSUL_HTTP_ADDR: `${address}:8500` };
        const words = (name: string): string[] =>
          line.map((word) => substitutePlaceholders(word, { name, address, directory }));
        const theirs = await runConsul(words("P1"), env);
        const ours = await kvorum(words("P2"), { env });
        // A connection error quotes the URL, with which an export also asks for lifetimes, and
        // an import adds a condition.
        const err = ours.err
          .replace(NO_AGENT_ADVICE, "")
          .replace(STRAY_ARGUMENT_ADVICE, "")
          .replace("?expiry=&", "?")
          .replace(`?cas=${Number.MAX_SAFE_INTEGER}`, "");
        assert.deepEqual(
          normalizeOutcome({ ...ours, err: omitFirstRequest(line, err) }),
          normalizeOutcome({ ...theirs, err: omitFirstRequest(line, theirs.err) }),
        );
      });
    }
  });
}

/** The flags that Kvorum, or a Consul after 1.8.7, adds to each command. */
const ADDED_FLAGS: Readonly<Record<string, readonly string[]>> = {
  "kv get": ["-after=<string>", "-at=<string>", "-limit=<uint>"],
  "kv put": [
    "-detailed",
    "-expires-after=<string>",
    "-idempotency-key=<string>",
    "-message=<string>",
  ],
  maint: ["-all", "-node=<string>"],
  watch: ["-filter=<string>"],
};

/** Kvorum's own flags, which none of these commands has in Consul. */
const OWN_FLAGS = ["  -context=<name>", "  -format=<string>"];

describe("command help compared with Consul's", () => {
  const commands =
    "catalog nodes,catalog services,event,exec,keyring,kv get,kv put,lock,maint,members,monitor,operator autopilot set-config,services register,watch";
  for (const command of commands.split(",")) {
    it(`has the same flags for ${command}`, async (t) => {
      if (consul === undefined) return cannotRun(t, MISSING);
      const argv = [...command.split(" "), "-h"];
      const extractFlags = ({ code, out }: Outcome): readonly (string | number)[] => [
        code,
        ...out
          .split("\n")
          .filter((line) => line.startsWith("  -") && !ADDED_FLAGS[command]?.includes(line.trim()))
          .filter((line) => !OWN_FLAGS.includes(line)),
      ];
      assert.deepEqual(extractFlags(await kvorum(argv)), extractFlags(await runConsul(argv, {})));
    });
  }
});

/** Substitutes the key prefix, address and directory placeholders in an argument. */
function substitutePlaceholders(
  word: string,
  {
    name,
    address,
    directory,
  }: { readonly name: string; readonly address: string; readonly directory: string },
): string {
  return word
    .replace("ADDRESS", address)
    .replace(/^(\/?)P(?=[/-]|$)/, `$1${name}`)
    .replace(/=P(?=[/-]|$)/, `=${name}`)
    .replace('"P/', `"${name}/`)
    .replace('"P/', `"${name}/`)
    .replace("SCRATCH/P", `${directory}/${name}`)
    .replace("SCRATCH", directory);
}

/** Masks the values that are expected to differ: key prefixes, indexes, times and counts. */
function normalizeOutcome({ code, out, err }: Outcome): Outcome {
  return { code, out: maskVolatile(out), err: maskVolatile(err) };
}

function maskVolatile(text: string): string {
  return (
    text
      // Remove the table of restored and skipped records, which only Kvorum prints.
      .replace(/^Type +Count +Size\n[\s\S]*/m, "")
      .replace(/P[12](?=[/.\s"-]|$)/g, "P")
      .replace(/Event ID: [0-9a-f-]{36}/g, "Event ID: N")
      .replace(/Index +\d+/g, "Index N")
      .replace(/(?<=\/abs\/)[0-9a-f-]{36}/, "N")
      .replace(/"(Create|Modify|Lock)Index": \d+/g, '"$1Index": N')
      .replace(/^Usage: (consul|kvorum) (.*)[\s\S]*/m, "Usage: $2")
      .replace(/(to index|_index =) \d+/g, "$1 N")
      .replace(/^ID +\d+-\d+-\d+$/m, "ID N")
      .replace(/^Size +\d+$/m, "Size N")
      .replace(/(goroutines|_queue|_time|health_score|last_snapshot_term) = \d+/g, "$1 = N")
  );
}

function runConsul(
  argv: readonly string[],
  env: Readonly<Record<string, string>>,
): Promise<Outcome> {
  return new Promise((resolve) => {
    // Disable garbage collection, because each of these hundreds of runs is too short to need it.
    const child = spawn(consul ?? "", argv, {
      env: { ...process.env, GOGC: "off", GOMAXPROCS: "1", ...env },
      stdio: ["ignore", "pipe", "pipe"],
    });
    let out = "";
    let err = "";
    child.stdout.setEncoding("utf8").on("data", (text: string) => {
      out += text;
    });
    child.stderr.setEncoding("utf8").on("data", (text: string) => {
      err += text;
    });
    child.on("close", (code) => resolve({ code: code ?? -1, out, err }));
  });
}
