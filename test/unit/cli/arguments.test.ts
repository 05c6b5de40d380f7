import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { parseUsage } from "../../../src/cli/arguments.ts";
import { runCommand, type Terminal } from "../../../src/cli/command.ts";
import { runDockerCommand } from "../../../src/cli/docker/command.ts";
import { kvorum, listCommands, ScriptedAgent } from "./support.ts";

const ALL_COMMANDS = new Map(listCommands());
/** The commands that only read, and whose counterparts in Consul ignore stray words. */
const LENIENT_READS =
  /^((acl .+|config) (list|read|preview)|info|keygen|members|monitor|version|operator (autopilot (get-config|state)|raft list-peers|usage instances))$/;

/** Parses a command's arguments, with a handler that only records whether it was called. */
async function parse(
  name: string,
  args: readonly string[],
): Promise<{ readonly hasRun: boolean; readonly err: string }> {
  const command = await ALL_COMMANDS.get(name)?.load();
  assert(command !== undefined, name);
  const errors: string[] = [];
  let hasRun = false;
  const handle = async (): Promise<number> => {
    hasRun = true;
    return 0;
  };
  const terminal: Terminal = {
    env: {},
    isOutputTty: true,
    write: () => assert.fail(`${name} wrote to standard output`),
    print: () => assert.fail(`${name} wrote to standard output`),
    error: (line) => void errors.push(line),
    input: async () => Buffer.alloc(0),
    onInterrupt: () => ({ [Symbol.dispose]() {} }),
  };
  const code =
    "execute" in command
      ? await runDockerCommand({ ...command, execute: handle }, args, terminal)
      : await runCommand({ ...command, run: handle }, args, terminal);
  assert.equal(code === 0, hasRun, name);
  return { hasRun, err: errors.join("\n") };
}

const createArguments = (count: number): string[] => Array<string>(count).fill("word");

describe("the arguments of every command", () => {
  it("are accepted only in the numbers that its usage line declares [slow]", async () => {
    for (const [name, { load }] of ALL_COMMANDS) {
      const command = await load();
      const { required, maxCount, name: declaredName } = parseUsage(command.usage);
      assert.equal(declaredName, name);
      for (const count of [required.length, Math.min(maxCount, 10)])
        assert.deepEqual(
          await parse(name, createArguments(count)),
          { hasRun: true, err: "" },
          name,
        );
      if (required.length > 0)
        assert.equal((await parse(name, createArguments(required.length - 1))).hasRun, false, name);
      if (!Number.isFinite(maxCount)) continue;
      const { hasRun, err } = await parse(name, [...createArguments(maxCount), "stray"]);
      const shown = name === "acl set-agent-token" ? "at position 3" : '"stray"';
      assert(err.includes(`Unexpected argument ${shown}`), name);
      assert.equal(hasRun, LENIENT_READS.test(name), name);
      assert(!(hasRun && command.writes), name);
    }
  });

  it("are checked for an option that the parser did not reach [slow]", async () => {
    for (const [name, { load }] of ALL_COMMANDS) {
      const command = await load();
      const { required, programIndex } = parseUsage(command.usage);
      const parsesOptionsAnywhere = "execute" in command && programIndex === undefined;
      if (parsesOptionsAnywhere || programIndex === 0) continue;
      const option = `--${command.flags?.[0]?.name ?? "help"}`;
      const args = createArguments(programIndex ?? Math.max(required.length, 1));
      const { hasRun, err } = await parse(name, [...args, option]);
      assert.equal(hasRun, LENIENT_READS.test(name), name);
      assert(err.includes(`The option ${option} must come before the arguments.`), name);
    }
  });
});

describe("misplaced arguments", () => {
  it("refuses maint with a service's name, which would apply to the whole node", async () => {
    await using agent = await ScriptedAgent.start([]);
    const { code, err } = await kvorum(["maint", "-enable", "web"], agent);
    assert.deepEqual([code, agent.requests], [1, []]);
    assert.match(err, /Unexpected argument "web"\..* whole node .*-service=ID\.\n$/);
  });

  it("refuses to store a late option as the value of a key", async () => {
    await using agent = await ScriptedAgent.start([]);
    const { code, err } = await kvorum(["kv", "put", "a", "-expires-after=1m"], agent);
    assert.deepEqual([code, agent.requests], [1, []]);
    assert.match(err, /^The option -expires-after must .* put -- before the arguments/);
  });

  it("names a late option without its value", async () => {
    for (const late of [["-token=secret"], ["-token", "secret"]]) {
      const { err } = await parse("kv get", ["a", ...late]);
      assert.match(err, /^Too many .*\nThe option -token must come before the arguments\.$/);
    }
  });

  it("escapes control characters in a stray argument", async () => {
    const { err } = await parse("members", ["\u001b[2J\u009b\n"]);
    assert.match(err, /^Warning: Unexpected argument \P{Cc}+$/u);
  });

  it("refuses an argument that a flag overrides", async () => {
    const { err } = await parse("operator raft add-peer", ["-address=a:1", "b:1"]);
    assert.match(err, /^Too many .*\nUnexpected argument "b:1"/);
  });

  for (const [name, line] of [
    ["kv put", "a -5"],
    ["kv put", "-- a -flags"],
    ["lock", "prefix echo -n"],
    ["exec", "ls -verbose"],
    ["service create", "process etcd --name a"],
    ["service create", "-- etcd --name a"],
  ] as const)
    it(`accepts "${name} ${line}" without a warning`, async () =>
      assert.deepEqual(await parse(name, line.split(" ")), { hasRun: true, err: "" }));
});
