import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { it } from "node:test";
import { Cluster } from "../../support/cluster.ts";
import { cannotRun } from "../../support/missing.ts";
import type { ServerProcess } from "../../support/server-process.ts";
import { until } from "../../support/until.ts";

const WRITES = 30;
const TRACED_CALLS = "/^(p?write(v|64)?|f(data)?sync|rename(at2?)?)$";
const SUCCESSFUL_CALL = /^([\d.]+) (\w+)\((.*)\) += \d+ <([\d.]+)>$/gm;

interface SystemCall {
  readonly name: string;
  readonly args: string;
  /** The file that the first argument refers to, if that is a descriptor. */
  readonly path: string;
  readonly startSeconds: number;
  readonly endSeconds: number;
}

/** Makes a server start under strace, which writes one file for each thread. */
function enableTracing(server: ServerProcess): void {
  const script = join(server.directory, "run");
  // With -D, the agent keeps the process ID that the test signals.
  const flags = `-D -ff -ttt -T -y -s 4096 -e 'trace=${TRACED_CALLS}' -o '${server.directory}/trace'`;
  const command = `UV_USE_IO_URING=0 exec strace ${flags} '${server.executable}' "$@"`;
  writeFileSync(script, `#!/bin/sh\n${command}\n`, { mode: 0o755 });
  server.executable = script;
}

/** Returns the successful calls of a server that has exited, in the order of their starts. */
function readTrace({ directory }: ServerProcess): SystemCall[] {
  const names = readdirSync(directory).filter((name) => name.startsWith("trace."));
  const text = names.map((name) => readFileSync(join(directory, name), "utf8")).join("\n");
  return Array.from(text.matchAll(SUCCESSFUL_CALL), ([, start, name = "", args = "", took]) => ({
    name,
    args,
    path: /^\d+<(.*?)>/.exec(args)?.[1] ?? "",
    startSeconds: Number(start),
    endSeconds: Number(start) + Number(took),
  })).sort((a, b) => a.startSeconds - b.startSeconds);
}

function isSyncedBetween(
  calls: readonly SystemCall[],
  path: string,
  after: SystemCall,
  before: SystemCall | undefined,
): boolean {
  return calls.some(
    (call) =>
      call.name.endsWith("sync") &&
      call.path === path &&
      call.startSeconds >= after.endSeconds &&
      (before === undefined || call.endSeconds <= before.startSeconds),
  );
}

/** Checks the syncs around each rename in the data directory, and returns the new names. */
function checkRenames(calls: readonly SystemCall[], dataDirectory: string): string[] {
  const renamed: string[] = [];
  for (const [at, rename] of calls.entries()) {
    if (!rename.name.startsWith("rename")) continue;
    const [, from = "", , to = ""] = rename.args.split('"');
    if (!to.startsWith(dataDirectory)) continue;
    renamed.push(to);
    for (const call of calls.slice(0, at))
      if (call.name.includes("write") && `${call.path}/`.startsWith(`${from}/`))
        assert.ok(isSyncedBetween(calls, call.path, call, rename), `${from} is renamed unsynced`);
    // LevelDB renames this file itself, and relies on the file system to keep changes in order.
    if (to.endsWith("/raft/log/CURRENT")) continue;
    assert.ok(
      isSyncedBetween(calls, dirname(to), rename, undefined),
      `no directory sync follows the rename to ${to}`,
    );
  }
  return renamed;
}

it("servers sync before each acknowledgment, and around each rename", {
  timeout: 300_000,
}, async (t) => {
  if (spawnSync("strace", ["true"]).status !== 0) return cannotRun(t, "strace");
  // A quorum of two servers needs the syncs of both the leader and the follower.
  const config = { raft_snapshot_threshold: WRITES / 2, performance: { raft_multiplier: 10 } };
  await using cluster = await Cluster.plan({ servers: 2, config });
  const { servers } = cluster;
  for (const server of servers) {
    enableTracing(server);
    server.start([
      "-bootstrap-expect=2",
      ...servers.map(({ address }) => `-retry-join=${address}`),
    ]);
  }
  await cluster.waitForVoters(120_000);
  const leader = await cluster.leader();
  const values = Array.from({ length: WRITES }, (_, at) => `traced-${at}-value`);
  for (const body of values)
    assert.equal((await leader.api.request("PUT", "/v1/kv/group1/key1", { body })).status, 200);
  for (const { dataDirectory } of servers)
    await until("a snapshot", async () =>
      readdirSync(join(dataDirectory, "raft/snapshots")).some((name) => /^\d/.test(name)),
    );
  await Promise.all(servers.map((server) => server.stop()));

  const responses = readTrace(leader).filter(({ args }) => /HTTP\/1.1 200.*(\\n|")true/.test(args));
  assert.equal(responses.length, WRITES);
  for (const server of servers) {
    const calls = readTrace(server);
    for (const [at, value] of values.entries()) {
      const write = calls.find(({ path, args }) => /\d\.log$/.test(path) && args.includes(value));
      assert.ok(
        write && isSyncedBetween(calls, write.path, write, responses[at]),
        `${value} was acknowledged before ${server.name} had synced it`,
      );
    }
    const renamed = checkRenames(calls, server.dataDirectory).join("\n");
    for (const name of [/format\.json$/m, /node-id$/m, /meta\.json$/m, /snapshots\/[\d-]+$/m])
      assert.match(renamed, name);
  }
});
