import assert from "node:assert/strict";
import { mkdirSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { it, type TestContext } from "node:test";
import { markBackupDirectory } from "../../../support/backup-marker.ts";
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
    const backup = { directory: markBackupDirectory(directory), continuous: false };
    await using cluster = await Cluster.form({ servers: 1, config: { backup } });
    const server = await cluster.leader();
    await until("a snapshot", () => readdirSync(source).some((name) => name.endsWith(".snap")));
    assert.match(await runCommand(server, ["backup", "verify"]), /not compared.*\nexit 0/);
    bindfs.signal("SIGSTOP");
    await waitForBackupProblems(server, /did not respond in time/);
    assert.ok(await server.api.put("key", "value"));
    assert.equal(await server.stop(), 0);
  });

  it("keeps a server with a new data directory from replacing a missing share", async (t) => {
    const root = createTempDirectory("share");
    t.after(() => removeDirectory(root));
    const directory = markBackupDirectory(join(root, "backups"));
    const backup = { directory, interval: "1s" };
    await using cluster = await Cluster.form({ servers: 3, config: { backup } });
    const [replaced = assert.fail()] = await cluster.followers();
    const leader = await cluster.leader();
    await until("every server has recorded a snapshot", () =>
      cluster.servers.every(({ dataDirectory }) =>
        readFileSync(join(dataDirectory, "backup-destination")).includes(".snap"),
      ),
    );
    await replaced.stop();
    removeDirectory(replaced.dataDirectory);
    // A read-only mount keeps an upload that has already begun from adding a file.
    shell(`mount -t tmpfs -o ro tmpfs '${directory}'`);
    replaced.start([`-retry-join=${leader.address}`]);
    await until("a refusal", () => replaced.process.log().includes("neither backups nor a marker"));
    shell(`umount -l '${directory}'`);
    await cluster.waitForVoters();
    await waitForBackupProblems(leader, /^$/);
  });

  it("writes nothing under an unmounted share after a restart, until it is accepted", async (t) => {
    const { directory } = await mountShare(t);
    const backup = { directory: markBackupDirectory(directory) };
    await using cluster = await Cluster.form({ servers: 1, config: { backup } });
    const server = await cluster.leader();
    assert.match(await runCommand(server, ["backup", "verify"]), /matches.*\nexit 0/);
    await server.stop();
    shell(`umount -l '${directory}'`);
    server.start();
    await waitForBackupProblems(server, /nor a marker.*backup init --directory/);
    assert.deepEqual(readdirSync(directory), []);
    assert.match(await runCommand(server, ["backup", "init", "--directory"]), /exit 0$/);
    await waitForBackupProblems(server, /^$/);
    assert.match(await runCommand(server, ["backup", "verify"]), /matches.*\nexit 0/);
  });
});
