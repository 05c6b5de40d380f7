import assert from "node:assert/strict";
import { mkdirSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { it, type TestContext } from "node:test";
import { Cluster } from "../../../support/cluster.ts";
import { inNamespace, shell } from "../../../support/in-namespace.ts";
import {
  createTempDirectory,
  RunningProgram,
  removeDirectory,
} from "../../../support/processes.ts";
import { until, untilSucceeds } from "../../../support/until.ts";
import { runCommand, waitForBackupProblems } from "./operator.ts";

/** Mounts a FUSE file system, which hangs while its process is stopped. */
async function mountShare(t: TestContext) {
  const root = createTempDirectory("share");
  const [source, directory] = [join(root, "source"), join(root, "mount")];
  for (const path of [source, directory]) mkdirSync(path);
  const bindfs = new RunningProgram({
    command: "bindfs",
    args: ["-f", source, directory],
    logFile: join(root, "log"),
  });
  t.after(async () => {
    await bindfs.kill();
    shell(`umount -lq '${directory}' || true`);
    removeDirectory(root);
  });
  await untilSucceeds("the share is mounted", () => shell(`mountpoint '${directory}'`));
  return { source, directory, bindfs };
}

inNamespace("backups on a share", { file: import.meta.url, tools: ["bindfs"] }, () => {
  it("reports a hung share, and still accepts writes and stops", async (t) => {
    const { source, directory, bindfs } = await mountShare(t);
    const backup = { directory };
    await using cluster = await Cluster.form({ servers: 1, config: { backup } });
    const server = await cluster.leader();
    await until("a snapshot", () => readdirSync(source).some((name) => name.endsWith(".snap")));
    assert.match(await runCommand(server, ["backup", "verify"]), /not compared.*\nexit 0/);
    bindfs.signal("SIGSTOP");
    await waitForBackupProblems(server, /did not respond in time/);
    assert.ok(await server.api.put("key", "value"));
    assert.equal(await server.stop(), 0);
  });

  it("writes nothing under an unmounted share after a restart, until it is accepted", async (t) => {
    const { directory } = await mountShare(t);
    const backup = { directory, continuous: true };
    await using cluster = await Cluster.form({ servers: 1, config: { backup } });
    const server = await cluster.leader();
    assert.match(await runCommand(server, ["backup", "verify"]), /matches.*\nexit 0/);
    await server.stop();
    shell(`umount -l '${directory}'`);
    server.start();
    await waitForBackupProblems(server, /lost its marker.*backup init --directory/);
    assert.deepEqual(readdirSync(directory), []);
    assert.match(await runCommand(server, ["backup", "init", "--directory"]), /exit 0$/);
    await waitForBackupProblems(server, /^$/);
    assert.match(await runCommand(server, ["backup", "verify"]), /matches.*\nexit 0/);
  });
});
