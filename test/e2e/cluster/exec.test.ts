import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { freeLoopback } from "../../support/addresses.ts";
import { cannotRun } from "../../support/missing.ts";
import { createTempDirectory, RunningProgram, removeDirectory } from "../../support/processes.ts";
import { findPeerProgram, PROGRAM } from "../../support/programs.ts";
import { until } from "../../support/until.ts";

const consul = findPeerProgram("usr/bin/consul");
const MISSING = "consul 1.8.7, to test exec interoperability (scripts/peers)";

/** Test cases: arguments, stdin, expected exit code and expected output lines. */
const JOBS: readonly (readonly [
  argv: readonly string[],
  input: string,
  code: number,
  printed: readonly string[],
])[] = [
  [
    ["echo", "$((40 + 2))"],
    "",
    0,
    ["    n1: 42", "==> n1: finished with exit code 0", "1 / 1 node(s) completed / acknowledged"],
  ],
  [
    ["-"],
    "#!/bin/sh\necho from script\nexit 4\n",
    2,
    ["    n1: from script", "==> n1: finished with exit code 4"],
  ],
  [
    ["-shell=false", "-verbose", "/bin/echo", "a  b"],
    "",
    0,
    ["==> n1: acknowledged", "    n1: a  b"],
  ],
  [["-service=nobody", "true"], "", 0, ["0 / 0 node(s) completed / acknowledged"]],
];

describe("exec", { timeout: 400_000 }, () => {
  let directory = "";
  const agents: {
    readonly name: string;
    readonly address: string;
    readonly program: RunningProgram;
  }[] = [];

  before(async () => {
    directory = createTempDirectory("exec");
    writeFileSync(
      join(directory, "config.json"),
      JSON.stringify({
        disable_remote_exec: false,
        disable_update_check: true,
        ports: { dns: -1 },
      }),
    );
    for (const [name, command] of Object.entries({ ours: PROGRAM, consul })) {
      if (command === undefined) continue;
      const address = `${await freeLoopback()}.1`;
      const args = [
        "agent",
        "-dev",
        "-node=n1",
        `-bind=${address}`,
        `-client=${address}`,
        `-config-file=${join(directory, "config.json")}`,
      ];
      agents.push({
        name,
        address,
        program: new RunningProgram({ command, args, logFile: join(directory, name) }),
      });
    }
    for (const { name, address } of agents) {
      const leader = async (): Promise<boolean> =>
        ((await (await fetch(`http://${address}:8500/v1/status/leader`)).json()) as string) !== "";
      await until(`${name} is the leader`, leader);
    }
  });
  after(async () => {
    for (const { program } of agents) await program.kill();
    removeDirectory(directory);
  });

  it("suggests service exec if no node answers and the first word names a service", async () => {
    const { address } = agents[0] ?? assert.fail("no agent");
    const exec = async (name: string): Promise<string> => {
      const argv = ["exec", "-wait=200ms", "-node=absent", name, "ls"];
      return (await run(PROGRAM, argv, { address, input: "" })).out;
    };
    await until("the hint appears", async () =>
      /kvorum service exec consul ls/.test(await exec("consul")),
    );
    assert.doesNotMatch(await exec("sudo"), /service exec/);
  });

  for (const [agent, program] of [
    ["ours", PROGRAM],
    ["ours", consul],
    ["consul", PROGRAM],
  ] as const) {
    it(`runs from the ${program === PROGRAM ? "Kvorum" : "Consul"} CLI on a ${agent === "ours" ? "Kvorum" : "Consul"} agent`, async (t) => {
      const target = agents.find(({ name }) => name === agent);
      if (program === undefined || target === undefined) return cannotRun(t, MISSING);
      const ran = JOBS.map(async ([argv, input, code, printed]) => {
        // Retry if the agent responds after the -wait timeout.
        await until(`exec ${argv.join(" ")} completes`, async () => {
          const result = await run(program, ["exec", "-wait=1500ms", ...argv], {
            address: target.address,
            input,
          });
          for (const line of printed)
            assert.ok(result.out.split("\n").includes(line), `no "${line}" in\n${result.out}`);
          assert.equal(result.code, code);
          return true;
        });
      });
      await Promise.all(ran);
      await until(
        "the job's keys are deleted",
        async () => (await fetch(`http://${target.address}:8500/v1/kv/_rexec?keys`)).status === 404,
      );
    });
  }
});

function run(
  program: string,
  argv: readonly string[],
  { address, input }: { readonly address: string; readonly input: string },
): Promise<{ readonly code: number | null; readonly out: string }> {
  return new Promise((resolve) => {
    const child = spawn(program, argv, {
      env: { ...process.env, CONSUL_HTTP_ADDR: `${address}:8500` },
      stdio: ["pipe", "pipe", "pipe"],
    });
    let out = "";
    for (const stream of [child.stdout, child.stderr])
      stream.setEncoding("utf8").on("data", (text: string) => {
        out += text;
      });
    child.stdin.end(input);
    child.on("close", (code) => resolve({ code, out }));
  });
}
