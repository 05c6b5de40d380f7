import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import { promisify } from "node:util";
import { ROOT } from "../../architecture/files.ts";
import { cannotRun } from "../../support/missing.ts";
import { createTempDirectory, isAlive, removeDirectory } from "../../support/processes.ts";
import { until } from "../../support/until.ts";
import { TestNode } from "../../unit/workloads/agent/tasks/node.ts";
import { FakeServers, task } from "../../unit/workloads/agent/tasks/servers.ts";

describe("the script that stops process tasks at shutdown", () => {
  it("uses each task's own stop signal and grace period", async (t) => {
    if (process.platform !== "linux") return cannotRun(t, "Linux (the systemd units)");
    const data = createTempDirectory("shutdown");
    t.after(() => removeDirectory(data));
    const script = (traps: string): readonly string[] => [
      "sh",
      "-c",
      `${traps}; echo ready; while :; do sleep 0.1; done`,
    ];
    const graceful = task({
      Image: "process",
      Args: script("trap 'sleep 1; exit 5' USR1"),
      StopSignal: "SIGUSR1",
      StopGracePeriod: 600e9,
    });
    const stubborn = task({ Image: "process", Args: script("trap '' TERM"), StopGracePeriod: 1e9 });
    const read = (id: string, name: string): string =>
      readFileSync(join(data, "tasks/processes", id, name), "utf8");
    const servers = new FakeServers();
    const pids: number[] = [];
    {
      await using _node = new TestNode(servers, {
        engine: undefined,
        directory: join(data, "tasks"),
        processes: true,
      });
      for (const row of [graceful, stubborn]) {
        servers.assign(row);
        pids.push((await servers.reached(row.id, "running")).pid);
        await until("the task is ready", () => read(row.id, "output") !== "");
      }
    }
    await promisify(execFile)(join(ROOT, "packaging/libexec/stop-tasks"), [data]);
    assert.deepEqual(pids.filter(isAlive), []);
    assert.equal(read(graceful.id, "exit"), "5\n");
  });
});
