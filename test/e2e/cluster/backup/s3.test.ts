import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { after, before, describe, it } from "node:test";
import { openDestination } from "../../../../src/daemon/backup/index.ts";
import { S3_PART_BYTES } from "../../../../src/daemon/backup/limits.ts";
import { LocalFileSystem, realClock } from "../../../../src/lib/platform/index.ts";
import { Cluster } from "../../../support/cluster.ts";
import { inNamespace } from "../../../support/in-namespace.ts";
import {
  createTempDirectory,
  type RunningProgram,
  removeDirectory,
} from "../../../support/processes.ts";
import { MINIO, S3_ENV, startS3Server } from "../../../support/s3-server.ts";
import { until } from "../../../support/until.ts";
import { runCommand, waitForBackupProblems } from "./operator.ts";

const platform = { files: new LocalFileSystem(), clock: realClock };
const open = (url: string, env = {}) =>
  openDestination(url, { platform, env: { ...S3_ENV, ...env } });

inNamespace("backups in S3", { file: import.meta.url, tools: [MINIO] }, () => {
  describe("backups in MinIO", () => {
    const root = createTempDirectory("s3");
    let minio: RunningProgram;
    before(async () => {
      Object.assign(process.env, S3_ENV);
      minio = await startS3Server(root);
    });
    after(async () => {
      await minio.kill();
      removeDirectory(root);
    });

    it("stores empty, small and multipart objects under a prefix with special characters", async () => {
      const destination = await open("s3://backups/a b+ü&%41//c/");
      for (const size of [0, 10, S3_PART_BYTES, 2 * S3_PART_BYTES + 1]) {
        const content = randomBytes(size);
        await destination.put("object", [content.subarray(0, 7), content.subarray(7)]);
        assert.ok(content.equals(await buffer(destination.get("object"))), `${size} bytes`);
      }
      await destination.put("aside/object", destination.get("object"));
      assert.deepEqual(await destination.list(), ["aside", "object"]);
      await destination.delete("object");
      await assert.rejects(buffer(destination.get("object")), { code: "not-found" });
    });

    it("names a missing bucket and a wrong key", async () => {
      await assert.rejects((await open("s3://absent")).list(), /bucket does not exist/);
      const destination = await open("s3://backups", { AWS_SECRET_ACCESS_KEY: "wrong" });
      await assert.rejects(destination.list(), /signature/);
    });

    it("forms a new cluster only after it has reached the bucket", async () => {
      await minio.kill();
      const backup = { directory: "s3://backups/late", continuous: true };
      await using cluster = await Cluster.plan({ servers: 1, config: { backup } });
      const [server = assert.fail()] = cluster.servers;
      server.start(["-bootstrap"]);
      await server.waitForHttp();
      await until("a warning", () => server.process.log().includes("can check for backups"));
      assert.equal(await server.api.leader(), "");
      minio = await startS3Server(root);
      await cluster.leader();
    });

    it("continues after its oldest objects have expired, and after all have gone", async () => {
      const backup = { directory: "s3://backups/expiry", continuous: true, interval: "3s" };
      await using cluster = await Cluster.form({ servers: 1, config: { backup } });
      const server = await cluster.leader();
      const bucket = await open(backup.directory);
      const countSnapshots = async () =>
        (await bucket.list()).filter((name) => name.endsWith(".snap")).length;
      await until("a snapshot", countSnapshots);
      const oldest = await bucket.list();
      assert.doesNotMatch(oldest.join(), /marker/);
      await until("newer snapshots", async () => (await countSnapshots()) > oldest.length);
      for (const name of oldest) await bucket.delete(name);
      const remaining = await countSnapshots();
      await until("another snapshot", async () => (await countSnapshots()) > remaining);
      await waitForBackupProblems(server, /^$/);

      await server.stop();
      for (const name of await bucket.list()) await bucket.delete(name);
      server.start();
      await waitForBackupProblems(server, /have disappeared/);
      assert.match(await runCommand(server, ["backup", "verify"]), /matches.*\nexit 0/);
    });

    it("keeps every write through a hung bucket, a stop and an election", async () => {
      const backup = { directory: "s3://backups/store", continuous: true };
      await using cluster = await Cluster.form({ servers: 3, config: { backup } });
      const first = await cluster.leader();
      assert.match(await runCommand(first, ["backup", "verify"]), /matches the cluster.*\nexit 0/);
      minio.signal("SIGSTOP");
      for (let key = 0; key < 40; key++) await first.api.put(`key/${key}`, "value");
      await waitForBackupProblems(first, /continuous backup|did not respond/);
      assert.equal(await first.stop(), 0);
      minio.signal("SIGCONT");
      first.start();
      await cluster.waitForVoters();
      const second = await cluster.leader();
      assert.match(
        await runCommand(second, ["backup", "verify"]),
        /41 keys.*\n.*matches.*\nexit 0/,
      );
      await waitForBackupProblems(second, /^$/);
      const build = ["snapshot", "build", `-out=${join(root, "built.snap")}`, backup.directory];
      assert.match(await runCommand(second, build), /Saved 41 keys/);
    });
  });
});
