import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import { ROOT } from "../../architecture/files.ts";
import { freeLoopback } from "../../support/addresses.ts";
import { Api } from "../../support/api.ts";
import { createTempDirectory, RunningProgram, removeDirectory } from "../../support/processes.ts";
import { PROGRAM } from "../../support/programs.ts";
import { until } from "../../support/until.ts";

type Cluster = (...words: readonly string[]) => {
  readonly status: number | null;
  readonly stdout: string;
  readonly stderr: string;
};

function createClusterRunner(directory: string, net: string, env = process.env): Cluster {
  const script = join(ROOT, "scripts", "cluster.ts");
  return (...words) =>
    spawnSync(
      process.execPath,
      ["--import", "tsx", script, ...words, "--net", net, "--state", join(directory, "state")],
      {
        cwd: ROOT,
        env,
        encoding: "utf8",
        timeout: 180_000,
      },
    );
}

/** Returns an environment in which the launcher runs the shell `script` instead of Node. */
function replaceNode(directory: string, script: string): NodeJS.ProcessEnv {
  const path = join(directory, "node");
  writeFileSync(path, `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  return { ...process.env, KVORUM_NODE: path };
}

describe("npm run cluster", () => {
  it("starts and stops three voting servers and keeps their data across down and up", async () => {
    const directory = createTempDirectory("script");
    const net = await freeLoopback();
    const cluster = createClusterRunner(directory, net);
    const api = new Api(`${net}.2`);
    try {
      const up = cluster("up", "3");
      assert.equal(up.status, 0, up.stdout + up.stderr);
      assert.match(up.stdout, /leader/);
      assert.match(cluster("up", "3").stdout, /A cluster runs already: n1, n2, n3/);
      assert.equal(await api.put("kept", "yes"), true);
      assert.match(cluster("down").stdout, /Stopped n1, n2, n3/);
      const restart = cluster("up", "3");
      assert.equal(restart.status, 0, restart.stdout + restart.stderr);
      const again = new Api(`${net}.2`);
      assert.equal(await again.get("kept"), "yes");
      again.close();
      assert.match(cluster("down", "--wipe").stdout, /removed their data/);
      assert.ok(!existsSync(join(directory, "state")));
    } finally {
      cluster("down");
      api.close();
      removeDirectory(directory);
    }
  });

  it("waits for a starting server whose command line is not visible yet", async () => {
    const directory = createTempDirectory("script");
    // Linux reports an empty command line during exec. This hides the arguments for much longer.
    const env = replaceNode(
      directory,
      `export COMMAND="$(printf "'%s' " "${process.execPath}" "$@")"
      exec sh -c 'sleep 1; eval "exec $COMMAND"'`,
    );
    const cluster = createClusterRunner(directory, await freeLoopback(), env);
    try {
      const up = cluster("up", "1");
      assert.equal(up.status, 0, up.stdout + up.stderr);
      assert.match(cluster("down").stdout, /Stopped n1/);
    } finally {
      cluster("down");
      removeDirectory(directory);
    }
  });

  it("prints the log of a server that exits during startup", async () => {
    const directory = createTempDirectory("script");
    const env = replaceNode(directory, "echo 'No space left on device' >&2; exit 1");
    try {
      const up = createClusterRunner(directory, await freeLoopback(), env)("up", "1");
      assert.match(up.stdout, /^n1 exited during startup; see its log\nNo space left on device\n/);
      assert.equal(up.status, 1);
    } finally {
      removeDirectory(directory);
    }
  });

  it("refuses to start when another agent uses one of its addresses", async () => {
    const directory = createTempDirectory("script");
    const net = await freeLoopback();
    const args = ["agent", "-dev", `-bind=${net}.1`, `-client=${net}.1`, "-dns-port=-1"];
    const agent = new RunningProgram({
      command: PROGRAM,
      args,
      logFile: join(directory, "agent.log"),
    });
    const api = new Api(`${net}.1`);
    const cluster = createClusterRunner(directory, net);
    try {
      await until("the agent accepts writes", () => api.put("mine", "yes").catch(() => false));
      const up = cluster("up", "3");
      assert.match(
        up.stdout,
        new RegExp(`^An agent runs already at http://${net.replaceAll(".", "\\.")}\\.1:8500\\.`),
      );
      assert.equal(up.status, 1);
      assert.match(cluster("status").stdout, /No cluster was started here/);
    } finally {
      cluster("down");
      api.close();
      await agent.terminate();
      removeDirectory(directory);
    }
  });
});
