import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { it } from "node:test";
import { markBackupDirectory } from "../../../support/backup-marker.ts";
import { Cluster } from "../../../support/cluster.ts";
import { OLDEST_PEER_BUILD, oldProgram } from "../../../support/old-builds.ts";
import { createTempDirectory, removeDirectory } from "../../../support/processes.ts";
import { PROGRAM } from "../../../support/programs.ts";
import { until } from "../../../support/until.ts";
import { runCommand, waitForBackupProblems } from "./operator.ts";

it("both releases continue and restore one backup while the upgrade is held", {
  timeout: 540_000,
}, async (t) => {
  const old = await oldProgram(t, OLDEST_PEER_BUILD);
  if (old === undefined) return;
  const root = createTempDirectory("backups");
  t.after(() => removeDirectory(root));
  const directory = markBackupDirectory(join(root, "backups"));
  const config = { backup: { directory, continuous: true } };
  await using cluster = await Cluster.form({ servers: 1, program: old, config });
  const server = await cluster.leader();
  const count = (suffix: string) =>
    readdirSync(directory).filter((name) => name.endsWith(suffix)).length;
  await until("a snapshot", () => count(".snap"));
  await server.api.put("kvorum/upgrade/hold", "yes");
  await until("a log", () => count(".log"));

  for (const [round, program] of [PROGRAM, old].entries()) {
    await server.stop();
    const logCount = count(".log");
    server.executable = program;
    server.start(["-bootstrap"]);
    await until("a write", () => server.api.put(`round/${round}`, "value"));
    await until("another log", () => count(".log") > logCount);
    await waitForBackupProblems(server, /^$/);
    if (program === PROGRAM)
      assert.match(await runCommand(server, ["backup", "verify"]), /matches.*\nexit 0/);
  }

  await server.stop();
  assert.equal(count(".snap"), 1);
  for (const [round, program] of [PROGRAM, old].entries()) {
    const build = ["snapshot", "build", `-out=${join(root, `${round}.snap`)}`, directory];
    assert.match(await runCommand(server, build, program), /Saved 4 keys/);
  }
});
