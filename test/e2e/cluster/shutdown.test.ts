import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type Socket } from "node:net";
import { join } from "node:path";
import { describe, it } from "node:test";
import { freeLoopback } from "../../support/addresses.ts";
import { createTempDirectory, RunningProgram } from "../../support/processes.ts";
import { PROGRAM } from "../../support/programs.ts";
import { until } from "../../support/until.ts";

async function startAgent(address: string, hcl: string) {
  const directory = createTempDirectory("shutdown");
  const args = [
    "agent",
    "-server",
    "-bootstrap",
    `-data-dir=${directory}/data`,
    `-bind=${address}`,
    `-client=${address}`,
    "-engine=none",
    `-hcl=${hcl}`,
  ];
  const agent = new RunningProgram({ command: PROGRAM, args, logFile: join(directory, "log") });
  await until("the agent is running", () => agent.log().includes("agent running"));
  return agent;
}

describe("an agent that receives SIGTERM", () => {
  it("exits although its metrics receiver never closes the connection", async (t) => {
    const address = `${await freeLoopback()}.1`;
    const receiver = createServer({ allowHalfOpen: true }).listen(8125, address);
    const connected = once(receiver, "connection");
    t.after(() => receiver.close());
    const agent = await startAgent(address, `telemetry { statsite_address = "${address}:8125" }`);
    const [socket] = (await connected) as [Socket];
    t.after(() => socket.destroy());
    assert.equal(await agent.terminate(), 0, agent.log());
  });

  it("exits with status 1 when shutdown_timeout expires", async () => {
    const agent = await startAgent(
      `${await freeLoopback()}.1`,
      'shutdown_timeout = "1ms" leave_on_terminate = true performance { leave_drain_time = "1h" }',
    );
    assert.equal(await agent.terminate(), 1, agent.log());
    assert.match(agent.log(), /did not stop within 1ms \(shutdown_timeout\)/);
  });
});
