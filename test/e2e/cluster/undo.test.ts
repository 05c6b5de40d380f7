import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { join } from "node:path";
import { describe, it, type TestContext } from "node:test";
import { Cluster } from "../../support/cluster.ts";
import { createTempDirectory, RunningProgram, removeDirectory } from "../../support/processes.ts";
import { PROGRAM } from "../../support/programs.ts";
import { until } from "../../support/until.ts";
import { kvorum } from "../../unit/cli/support.ts";

const KEY_COUNT = 20_000;
const getName = (at: number): string => String(at).padStart(6, "0");

/** About 40% of what the restore sends. */
const SENT_BEFORE_KILL_BYTES = 3_500_000;

/** Forwards connections to an agent, but drops what the clients send beyond `remainingBytes`. */
async function startRelay(t: TestContext, host: string) {
  const relay = { address: "", remainingBytes: Number.POSITIVE_INFINITY };
  const server = createServer((client) => {
    const agent = connect(8500, host);
    agent.on("error", () => client.destroy()).pipe(client);
    client.on("error", () => agent.destroy()).on("close", () => agent.destroy());
    let isCut = false;
    client.on("data", (chunk: Buffer) => {
      relay.remainingBytes -= chunk.length;
      isCut ||= relay.remainingBytes < 0;
      if (!isCut) agent.write(chunk);
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => void server.close());
  relay.address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  return relay;
}

describe("undoing a delete that exceeds the history's size limit", { timeout: 340_000 }, () => {
  it("finishes after the command and the leader are killed", async (t) => {
    // An election would fail the commands that do not retry.
    const config = { performance: { raft_multiplier: 5 } };
    await using cluster = await Cluster.form({ servers: 3, config });
    const home = createTempDirectory("undo");
    t.after(() => removeDirectory(home));
    const server = await cluster.leader();
    const relay = await startRelay(t, server.address);
    const env = { CONSUL_HTTP_ADDR: relay.address, XDG_STATE_HOME: home };
    const run = async (line: string, input = "", state = home): Promise<string> => {
      const { code, out, err } = await kvorum(["kv", ...line.split(" ")], {
        env: { ...env, XDG_STATE_HOME: state },
        input,
      });
      assert.equal(code, 0, err);
      return out + err;
    };
    const yaml = Array.from(
      { length: KEY_COUNT },
      (_, at) => `${getName(at)}: ${String(at).repeat(60)}\n`,
    ).join("");
    await run("apply -yes app/ -", yaml);
    await run("retain -max-size=1MiB app/");
    await run("delete -recurse app/");
    const [deletion] = JSON.parse(await run("history -format=json -limit=0 app/000000"));
    const restore = `restore -yes -at=${deletion.Index - 1}`;

    relay.remainingBytes = SENT_BEFORE_KILL_BYTES;
    const command = new RunningProgram({
      command: PROGRAM,
      args: ["kv", ...restore.split(" "), "app/"],
      env,
      logFile: join(home, "log"),
    });
    t.after(() => command.kill());
    await until("the restore is held up", () => relay.remainingBytes < 0);
    await command.kill();
    relay.remainingBytes = Number.POSITIVE_INFINITY;
    const leader = await cluster.leader();
    await leader.kill();
    leader.start();
    await leader.waitForHttp();
    await cluster.waitForVoters();

    // Another machine has no saved plan, and finds the remaining keys in the durable history.
    const [rule] = JSON.parse(await run("retain -format=json"));
    assert.ok(rule.startIndex < deletion.Index);
    const difference = await run(`${restore} -dry-run app/`, "", join(home, "other"));
    const remaining = Number(/(\d+) to create, 0 to update, 0 to delete/.exec(difference)?.[1]);
    assert.ok(remaining > 0 && remaining < KEY_COUNT, `${remaining} keys remain`);

    await run("put app/newer kept");
    assert.match(await run(`${restore} app/`), /Continuing the interrupted restore/);
    await run("apply -check -prune app/ -", `${yaml}newer: kept`);
  });
});
