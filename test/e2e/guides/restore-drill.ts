// Runs the drill of docs/guides/store-recovery.md on the host of a production server, which backs
// up to MinIO, runs a workload and has a receiver of notifications.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { randomBytes, randomUUID } from "node:crypto";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { dirname, join } from "node:path";
import { after, before, describe, it } from "node:test";
import { promisify } from "node:util";
import { listBackups, openDestination } from "../../../src/daemon/backup/index.ts";
import { LocalFileSystem, realClock } from "../../../src/lib/platform/index.ts";
import { Scope } from "../../../src/lib/util/scope.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { PROGRAM } from "../../support/programs.ts";
import { S3_ENV, startS3Server } from "../../support/s3-server.ts";
import { ServerProcess } from "../../support/server-process.ts";
import { until, untilSucceeds } from "../../support/until.ts";
import { checkStep, matchesOutput, type PageReader } from "./page.ts";

const LOCATION = "s3://backups/kvorum";
const RECEIVER_PORT = 9100;
const TOKEN = randomUUID();

async function listBucket() {
  const platform = { files: new LocalFileSystem(), clock: realClock };
  return listBackups(await openDestination(LOCATION, { platform, env: S3_ENV }));
}

/** Declares the tests, which need a network namespace and MinIO. */
export function defineRestoreDrills(readPage: PageReader): void {
  const sections = readPage("docs/guides/store-recovery.md");
  describe("a drill beside production", () => {
    const scope = new Scope();
    const root = createTempDirectory("drill");
    const settings = {
      bootstrap_expect: 1,
      data_key_file: join(root, "disk.key"),
      engine: "none",
      acl: { enabled: true, default_policy: "deny", tokens: { master: TOKEN, agent: TOKEN } },
      backup: { directory: LOCATION, continuous: true, interval: "5s", retain: 0 },
    };
    let production: ServerProcess;
    let notifications = 0;

    function startServer(name: string, address: string, changes: object): ServerProcess {
      const config = { ...settings, ...changes };
      const options = { name, address, config, directory: join(root, name), env: S3_ENV };
      const server = new ServerProcess({ ...options, program: PROGRAM });
      scope.defer(() => server.kill());
      server.start();
      return server;
    }

    /** Runs a command with production's settings, credentials and management token at hand. */
    async function run(command: string): Promise<string> {
      const env = {
        ...S3_ENV,
        PATH: `${dirname(PROGRAM)}:${process.env["PATH"]}`,
        HOME: root,
        TMPDIR: root,
        KVORUM_CONFIG_DIR: production.directory,
        KVORUM_HTTP_TOKEN: TOKEN,
      };
      const args = ["-c", command.replaceAll("sudo ", "")];
      return (await promisify(execFile)("bash", args, { env, cwd: root, timeout: 120_000 })).stdout;
    }

    async function waitForOutput(command: string, pattern: RegExp): Promise<void> {
      const check = async () => assert.match(await run(`${command} 2>&1 || true`), pattern);
      await untilSucceeds(command, check, 90_000, 1_000);
    }

    async function follow(title: string): Promise<void> {
      const { steps } = sections.find((each) => each.title === title) ?? assert.fail(title);
      for (const step of steps) {
        assert.ok(step.kind === "command");
        const check = async (): Promise<void> => {
          const output = await run(step.command);
          assert.ok(matchesOutput(step, output), `${step.command} printed:\n${output}`);
        };
        await checkStep(step, () =>
          step.flags.includes("retry")
            ? untilSucceeds(step.command, check, 60_000, 1_000)
            : check(),
        );
      }
    }

    const countTaskStarts = (): number => readFileSync(join(root, "starts")).length;

    before(async () => {
      scope.defer(() => removeDirectory(root));
      const minio = await startS3Server(root);
      scope.defer(() => minio.kill());
      const receiver = createServer((_request, response) => response.end(`${++notifications}`));
      await once(scope.use(receiver).listen(RECEIVER_PORT, "127.0.0.1"), "listening");
      writeFileSync(settings.data_key_file, randomBytes(32).toString("base64"));
      const changes = { retry_join: ["127.0.0.1"], enable_process_tasks: true };
      production = startServer("production", "127.0.0.1", changes);
      await waitForOutput("kvorum kv put app/owner platform-team", /Success/);
      await run(`kvorum notify set ops --type webhook --url http://127.0.0.1:${RECEIVER_PORT}`);
      await run("kvorum notify test ops");
      const task = `process sh -c 'echo >> ${root}/starts; exec sleep 1000'`;
      await run(`kvorum service create --detach --name billing --mode global ${task}`);
      await until("the task has started", () => countTaskStarts() === 1);
      await run("kvorum backup verify -key-file=disk.key");
    });
    after(() => scope[Symbol.asyncDispose]());

    it("restores the data and leaves production alone, as written in the guide", async () => {
      const stored = await listBucket();
      await follow("Rebuild the store");
      await follow("Start an isolated server");
      const drill = "ip netns exec drill kvorum";
      await run(`${drill} kv delete -recurse app/`);
      await waitForOutput(`${drill} node ls`, /drill +Ready/);
      assert.match(await run(`${drill} service ls`), /billing/);
      assert.doesNotMatch(await run(`${drill} service ps billing`), /drill +Running +Running/);
      await waitForOutput(`${drill} notify test ops`, /refused/i);
      assert.doesNotMatch(await run("kvorum members"), /drill/);
      await follow("End the drill");

      assert.deepEqual([notifications, countTaskStarts()], [1, 1]);
      assert.equal(await run("kvorum kv get app/owner"), "platform-team\n");
      const epochs = new Set((await listBucket()).map(({ epoch }) => epoch));
      assert.deepEqual([...epochs], [stored[0]?.epoch]);
      assert.match(await run("kvorum backup verify -key-file=disk.key"), /matches/);
      assert.match(await run("kvorum status"), /^OK/);
    });

    it("reports a copy that was recovered with production's bucket, and loses no file", async () => {
      const stored = await listBucket();
      const backup = { ...settings.backup, interval: "2s", retain: 1 };
      const copy = startServer("copy", "127.0.0.2", { backup });
      await copy.waitForHttp();
      await run(`kvorum recover -data-dir=${copy.dataDirectory} -force -yes`);
      for (const { address } of [production, copy])
        await waitForOutput(`KVORUM_HTTP_ADDR=${address}:8500 kvorum status`, /Another cluster/);
      await until(
        "the copy has expired a snapshot",
        () => copy.process.log().split("Saved and verified a backup").length > 3,
      );
      await copy.stop();
      const remaining = new Set((await listBucket()).map(({ name }) => name));
      assert.deepEqual(
        stored.filter(({ name }) => !remaining.has(name)),
        [],
      );
      assert.match(await run("kvorum backup verify -key-file=disk.key"), /matches/);
      await run("kvorum backup init --directory");
      await waitForOutput("kvorum status", /^OK/);
    });
  });
}
