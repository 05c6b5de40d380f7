// The tests that laptop.test.ts runs inside enter.sh. They can use the default ports, and their
// processes end with the namespaces.
import assert from "node:assert/strict";
import { execSync, spawn } from "node:child_process";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { it } from "node:test";
import { createTempDirectory, isAlive, RunningProgram } from "../../../support/processes.ts";
import { until, untilSucceeds } from "../../../support/until.ts";
import { matchesOutput, parseSections } from "../../guides/page.ts";

const BUILD_TIMEOUT_MS = 300_000;
const README = readFileSync("README.md", "utf8");
const [CREATE_SERVICE] = /^bin\/kvorum service create .*/m.exec(README) ?? assert.fail();

const run = (command: string): string =>
  execSync(command, { encoding: "utf8", stdio: "pipe", timeout: BUILD_TIMEOUT_MS });
const retry = (command: string): Promise<string> =>
  untilSucceeds(command, async () => run(command));

function start(command: string, ...args: string[]): RunningProgram {
  return new RunningProgram({ command, args, logFile: join(createTempDirectory("log"), "log") });
}

/** Lists the process groups in which the README's service runs. Each is led by a supervisor. */
function listSupervisors(): number[] {
  const lines = run("ps -A -o pgid= -o args=").match(/^ *\d+ \S*sleep 1000$/gm) ?? [];
  return lines.map((line) => Number.parseInt(line, 10));
}

async function removeService(): Promise<void> {
  await retry("bin/kvorum service rm nap");
  await until("the task has stopped", () => listSupervisors().length === 0);
}

it("npm start builds and runs an agent that works as the README shows", async (t) => {
  const agent = start("npm", "start");
  t.after(() => agent.terminate());
  const hasStarted = (): boolean => agent.log().includes("This dev agent") || !agent.running;
  await until("the agent has started", hasStarted, BUILD_TIMEOUT_MS);
  assert.ok(agent.running, agent.log());
  for (const step of parseSections(README).flatMap(({ steps }) => steps))
    if (step.kind === "command")
      await until(step.command, async () => matchesOutput(step, await retry(step.command)));
  assert.match(run("curl -fsSL http://localhost:8500"), /<html/);
  assert.equal(run("bin/kvorum lock job echo held"), "held\n");
  run(CREATE_SERVICE);
  await removeService();
});

it("npm run cluster starts three servers on one address, and stops only them", async (t) => {
  t.after(() => run("npm run cluster -- down --wipe"));
  assert.match(run("npm run cluster -- up 3"), /n3 {2}http:\/\/127.0.0.1:8520/);
  await retry("bin/kvorum kv put -http-addr=127.0.0.1:8520 greeting hello");
  assert.equal(await retry("bin/kvorum kv get greeting"), "hello\n");

  const path = "data/cluster/cluster.json";
  const [first, ...others] = JSON.parse(readFileSync(path, "utf8"));
  const bystander = start("sleep", "2000");
  t.after(() => bystander.kill());
  process.kill(first.pid, "SIGKILL");
  writeFileSync(path, JSON.stringify([{ ...first, pid: bystander.pid }, ...others]));
  assert.match(run("npm run cluster -- down"), /Stopped n2, n3/);
  assert.ok(isAlive(bystander.pid));
});

it("an agent adopts its task, but not another process that has the task's PID", async (t) => {
  const bystander = spawn("sleep", ["2000"], { detached: true, stdio: "ignore" });
  t.after(() => bystander.kill());
  // A process that reuses a PID has another start time, which ps gives in seconds.
  const startedAt = Date.now();
  await until("the next second has begun", () => Date.now() > startedAt + 1_100);
  const data = createTempDirectory("data");
  const flags = ["-config-file=cluster-configs/one.json", "-enable-process-tasks"];
  const startAgent = (): RunningProgram =>
    start("bin/kvorum", "agent", ...flags, `-data-dir=${data}`);
  let agent = startAgent();
  t.after(() => agent.kill());
  await retry("bin/kvorum kv put ready");
  run(CREATE_SERVICE);
  await agent.kill();
  agent = startAgent();
  // Only an agent that has adopted the task can stop it.
  await removeService();

  run(CREATE_SERVICE);
  const [supervisor = assert.fail()] = listSupervisors();
  await agent.kill();
  process.kill(-supervisor, "SIGKILL");
  const pids = new RegExp(`(?<=^|"pid":|"identity":")(${agent.pid}|${supervisor})\\b`, "g");
  const records = readdirSync(data, { recursive: true, encoding: "utf8" })
    .filter((name) => /^lock$|^tasks\/processes\/.*\.json$/.test(name))
    .map((name) => ({ path: join(data, name), text: readFileSync(join(data, name), "utf8") }));
  assert.equal(records.flatMap(({ text }) => text.match(pids) ?? []).length, 3);
  for (const { path, text } of records) writeFileSync(path, text.replace(pids, `${bystander.pid}`));

  agent = startAgent();
  await until("the task is replaced", () => listSupervisors().some((pid) => pid !== supervisor));
  await removeService();
  assert.ok(isAlive(bystander.pid ?? assert.fail()));
});
