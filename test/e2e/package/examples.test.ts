import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { promisify } from "node:util";
import { type Agent, startAgent } from "../../../src/index.ts";
import { ROOT, readProjectFile } from "../../architecture/files.ts";
import { createTempDirectory, RunningProgram, removeDirectory } from "../../support/processes.ts";
import { until } from "../../support/until.ts";

describe("the examples", () => {
  let agent: Agent;
  let directory = "";

  before(async () => {
    agent = await startAgent();
    directory = createTempDirectory("examples");
  });
  after(async () => {
    await agent[Symbol.asyncDispose]();
    removeDirectory(directory);
  });

  function start(example: string, ...args: readonly string[]): RunningProgram {
    return new RunningProgram({
      command: process.execPath,
      args: ["--import", "tsx", join(ROOT, "examples", example), ...args],
      logFile: join(directory, [example, ...args].join("-").replaceAll("/", "-")),
      env: { KVORUM_HTTP_ADDR: agent.httpAddress },
    });
  }
  const waitForOutput = (program: RunningProgram, text: string): Promise<true> =>
    until(`the example prints "${text}"`, () => {
      if (program.log().includes(text)) return true;
      if (program.running) return false;
      throw new Error(`the example exited: ${program.log()}`);
    });
  async function terminate(program: RunningProgram): Promise<void> {
    program.signal("SIGTERM");
    assert.deepEqual(await program.exited, { code: 0, signal: null }, program.log());
  }

  it("are all listed in their README", () => {
    const listed = [...readProjectFile("examples/README.md").matchAll(/\]\(([^)]+)\)/g)].map(
      ([, name]) => name,
    );
    assert.deepEqual(
      listed.filter((name) => name?.endsWith(".ts")).sort(),
      readdirSync(join(ROOT, "examples"))
        .filter((name) => name.endsWith(".ts"))
        .sort(),
    );
  });

  it("include the program in the project's README, which prints what its comments show", async () => {
    const [, code = ""] =
      /^```ts\n(.*?)^```$/ms.exec(readProjectFile("README.md")) ?? assert.fail();
    const file = join(directory, "readme.mts");
    writeFileSync(file, code.replace("kvorum-client", join(ROOT, "src/index.ts")));
    const { stdout } = await promisify(execFile)(process.execPath, ["--import", "tsx", file], {
      cwd: ROOT,
      env: { ...process.env, KVORUM_HTTP_ADDR: agent.httpAddress },
    });
    assert.deepEqual(stdout.trimEnd().split("\n"), code.match(/(?<=\/\/ Prints ).*/g));
  });

  it("watch a key", async () => {
    const program = start("watch-key.ts", "config/limit");
    await waitForOutput(program, "config/limit is not there");
    await agent.client().kv.put("config/limit", "10");
    await waitForOutput(program, "config/limit = 10");
    await terminate(program);
  });

  it("elect a leader and fail over when it exits", async () => {
    const programs = ["one", "two"].map((name) => start("leader-election.ts", name));
    await Promise.all(programs.map((program) => waitForOutput(program, "waits")));
    const leader = await until("a leader is elected", () =>
      programs.find((program) => program.log().includes("leads")),
    );
    const [other] = programs.filter((program) => program !== leader);
    assert(other !== undefined && !other.log().includes("leads"));
    await terminate(leader);
    await waitForOutput(other, "leads");
    await terminate(other);
  });

  it("register and deregister a service", async () => {
    const program = start("register-service.ts");
    await waitForOutput(program, "1 instances of web");
    await terminate(program);
    assert.deepEqual(await agent.client().json("GET", "/v1/catalog/service/web"), []);
  });

  it("run a test with an embedded agent", async () => {
    // Unset NODE_TEST_CONTEXT, so that the example starts its own test run.
    const { NODE_TEST_CONTEXT: _, ...env } = process.env;
    const { stdout } = await promisify(execFile)(
      process.execPath,
      ["--import", "tsx", "--test", "--test-reporter=tap", "examples/agent-in-a-test.test.ts"],
      {
        cwd: ROOT,
        env,
      },
    );
    assert.match(stdout, /^# pass 1$/m);
  });
});
