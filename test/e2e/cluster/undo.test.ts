import assert from "node:assert/strict";
import { join } from "node:path";
import { describe, it } from "node:test";
import { Cluster } from "../../support/cluster.ts";
import { createTempDirectory, RunningProgram, removeDirectory } from "../../support/processes.ts";
import { PROGRAM } from "../../support/programs.ts";
import { until } from "../../support/until.ts";
import { kvorum } from "../../unit/cli/support.ts";

const KEY_COUNT = 20_000;
const getName = (at: number): string => String(at).padStart(6, "0");

describe("undoing a delete that exceeds the history's size limit", { timeout: 340_000 }, () => {
  it("finishes after the command and the leader are killed", async (t) => {
    await using cluster = await Cluster.form({ servers: 3 });
    const home = createTempDirectory("undo");
    t.after(() => removeDirectory(home));
    const server = await cluster.leader();
    const env = { CONSUL_HTTP_ADDR: `${server.address}:8500`, XDG_STATE_HOME: home };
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

    const command = new RunningProgram({
      command: PROGRAM,
      args: ["kv", ...restore.split(" "), "app/"],
      env,
      logFile: join(home, "log"),
    });
    t.after(() => command.kill());
    const marker = `app/${getName(KEY_COUNT * 0.4)}`;
    await until("40% are restored", () =>
      server.api.get(marker, `index=${deletion.Index}&wait=1s`),
    );
    await command.kill();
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
