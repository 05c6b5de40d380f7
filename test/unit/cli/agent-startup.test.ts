import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import {
  existsSync,
  mkdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { open } from "node:fs/promises";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import { freeLoopback } from "../../support/addresses.ts";
import { createTempDirectory, RunningProgram, removeDirectory } from "../../support/processes.ts";
import { PROGRAM } from "../../support/programs.ts";
import { until } from "../../support/until.ts";

describe("an agent under a service manager", { timeout: 120_000 }, () => {
  const root = createTempDirectory("startup");
  after(() => removeDirectory(root));

  async function prepare(name: string) {
    const directory = join(root, name);
    const [data, config, logFile] = [
      join(directory, "state"),
      join(directory, "agent.json"),
      join(directory, "log"),
    ];
    mkdirSync(data, { recursive: true });
    const address = `${await freeLoopback()}.1`;
    writeFileSync(
      config,
      JSON.stringify({ data_dir: data, bind_addr: address, client_addr: address, engine: "none" }),
    );
    writeFileSync(logFile, "");
    const { dev, ino } = statSync(logFile, { bigint: true });
    const env = { KVORUM_RUNTIME_DIR: directory, JOURNAL_STREAM: `${dev}:${ino}` };
    return {
      directory,
      data,
      config,
      start: () =>
        new RunningProgram({
          command: PROGRAM,
          args: ["agent", `-config-file=${config}`],
          logFile,
          env,
        }),
    };
  }

  it("stops on a SIGTERM that arrives before the node has begun to start [slow]", async () => {
    const { data, start } = await prepare("early");
    // Replace the file with a FIFO, so that the agent blocks early in startup until the test closes
    // the FIFO.
    const membership = join(data, "swarm.json");
    execFileSync("mkfifo", [membership]);
    const agent = start();
    const fifo = await open(membership, "w");
    agent.signal("SIGTERM");
    rmSync(membership);
    await fifo.writeFile(
      JSON.stringify({
        role: "worker",
        nodeId: "",
        datacenter: "dc1",
        founds: false,
        servers: [],
        gossipKey: "",
      }),
    );
    await fifo.close();
    assert.deepEqual(await agent.exited, { code: 0, signal: null }, agent.log());
  });

  it("reports the result of each reload, and logs errors with their journal priority [slow]", async (t) => {
    const { directory, data, config, start } = await prepare("reload");
    const agent = start();
    t.after(() => agent.terminate());
    await until("the agent runs", () => agent.log().includes("agent running!"));
    assert.equal(readlinkSync(join(directory, "data")), data);
    const result = join(directory, "reload-result");
    const reload = async (): Promise<string> => {
      rmSync(result, { force: true });
      agent.signal("SIGHUP");
      await until("the reload has finished", () => existsSync(result));
      return readFileSync(result, "utf8");
    };
    assert.equal(await reload(), "");
    writeFileSync(config, '{"bogus": 1}');
    assert.match(await reload(), /invalid config key bogus/);
    await until("the error is logged", () => /^<3> .*\[ERROR\].*Cannot reload/m.test(agent.log()));
    assert.match(agent.log(), /^<6> .*\[INFO\]/m);
  });
});
