// Follows docs/guides/containers.md with Docker Compose and MinIO, on a host without a route out.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { randomBytes } from "node:crypto";
import { cpSync, mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { after, before, describe, it } from "node:test";
import { promisify } from "node:util";
import { Scope } from "../../../src/lib/util/scope.ts";
import { ROOT, readProjectFile } from "../../architecture/files.ts";
import { cannotRun } from "../../support/missing.ts";
import { Network } from "../../support/network.ts";
import { oldProgram, PREVIOUS_BUILD } from "../../support/old-builds.ts";
import { createTempDirectory, RunningProgram, removeDirectory } from "../../support/processes.ts";
import { findCurrentProgram } from "../../support/programs.ts";
import { until, untilSucceeds } from "../../support/until.ts";
import { missingForBaseImage } from "../docker/base-image.ts";
import { Daemon, missingForEngine } from "../docker/daemon.ts";
import { buildImage } from "../docker/image-build.ts";
import { type CommandStep, matchesOutput, parseSections } from "./page.ts";

const DOCKER = findCurrentProgram("docker") ?? "";
const COMPOSE = findCurrentProgram("compose", "docker-compose") ?? "";
const MINIO = findCurrentProgram("minio") ?? "";
const MISSING =
  missingForEngine() ??
  missingForBaseImage() ??
  ([DOCKER, COMPOSE, MINIO].includes("")
    ? "docker, Compose and MinIO, from scripts/peers"
    : undefined);

const SECTIONS = parseSections(readProjectFile("docs/guides/containers.md"));
const MAX_BACKUP_LAG_MS = 5_000;
/** Writes through each server in turn, and prints each acknowledged key with the time. */
const WRITER = `for ((n = 0; ; n++)); do
  result=$(curl -s -m 15 -X PUT -d $n 127.0.0.1:85$((n % 3))0/v1/kv/written/$n)
  [ "$result" = true ] && echo "written/$n $(date +%s%3N)"
  sleep 0.05
done`;

interface Write {
  readonly key: string;
  readonly at: number;
}

function listWrites(writer: RunningProgram): readonly Write[] {
  const lines = [...writer.log().matchAll(/^(written\/\d+) (\d+)\n/gm)];
  return lines.map(([, key = "", at]) => ({ key, at: Number(at) }));
}

async function waitForWrites(writer: RunningProgram, count: number): Promise<void> {
  const goal = listWrites(writer).length + count;
  await until(`${count} more writes`, () => listWrites(writer).length >= goal);
}

describe("the guide to containers", { timeout: 900_000 }, () => {
  const scope = new Scope();
  let directory = "";
  let namespace = "";
  let daemon: Daemon | undefined;
  let env: Readonly<Record<string, string>> = {};

  async function run(command: string): Promise<string> {
    const args = [`--net=/run/netns/${namespace}`, "bash", "-c", `exec </dev/null; ${command}`];
    const options = { env, cwd: directory, timeout: 180_000 };
    return (await promisify(execFile)("nsenter", args, options)).stdout;
  }

  function start(name: string, command: string, args: readonly string[]): RunningProgram {
    const program = new RunningProgram({
      command,
      args,
      env,
      namespace,
      logFile: join(directory, `${name}.log`),
    });
    scope.defer(() => program.kill());
    return program;
  }

  async function runStep(step: CommandStep): Promise<void> {
    const check = async (): Promise<void> => {
      const output = await run(step.flags.includes("fails") ? `! ${step.command}` : step.command);
      assert(matchesOutput(step, output), `${step.command} printed:\n${output}`);
    };
    try {
      await (step.flags.includes("retry")
        ? untilSucceeds(step.command, check, 60_000, 1_000)
        : check());
    } catch (error) {
      const logs = await run("docker compose logs --tail 20");
      throw new Error(`${step.command} failed\n${logs}`, { cause: error });
    }
  }

  async function follow(title: string): Promise<void> {
    const section =
      SECTIONS.find((each) => each.title === title) ?? assert.fail(`No section "${title}"`);
    for (const step of section.steps) {
      if (step.kind === "file") writeFileSync(join(directory, step.path), step.text);
      else await runStep(step);
    }
  }

  async function listLostWrites(writes: readonly Write[]): Promise<readonly Write[]> {
    const keys = JSON.parse(await run("curl -fsS '127.0.0.1:8510/v1/kv/written/?keys&consistent'"));
    return writes.filter(({ key }) => !(keys as readonly string[]).includes(key));
  }

  async function readKey(): Promise<string> {
    const keys = await run("docker compose exec server1 kvorum keyring -list");
    return /(\S{43}=) \[3\/3\]/.exec(keys)?.[1] ?? assert.fail(keys);
  }

  /** Reports whether an agent without the key can join the servers. */
  async function admitsWithoutKey(): Promise<boolean> {
    await run("docker run -d --name stranger --network kvorum_default kvorum agent");
    try {
      await untilSucceeds("the agent has started", () =>
        run("docker exec stranger kvorum members"),
      );
      const output = await run("docker exec stranger kvorum join server1 2>&1 || true");
      assert.match(output, /Successfully joined|Failed to join/);
      return output.includes("Successfully joined");
    } finally {
      await run("docker stop stranger && docker rm --volumes stranger");
    }
  }

  before(async () => {
    if (MISSING !== undefined) return;
    directory = createTempDirectory("c");
    scope.defer(() => removeDirectory(directory));
    const [host] = scope.use(new Network(1, { isolated: true })).hosts;
    assert(host !== undefined);
    namespace = host.namespace;
    daemon = scope.use(
      new Daemon({ ...host, name: "h1", directory: join(directory, "h1"), publishesPorts: true }),
    );
    env = {
      PATH: `${dirname(DOCKER)}:${process.env["PATH"]}`,
      HOME: directory,
      DOCKER_HOST: daemon.host,
      // This takes precedence over the example address in the guide's `.env`.
      AWS_ENDPOINT_URL: `http://${host.address}:9000`,
      MINIO_ROOT_USER: "your-key-id",
      MINIO_ROOT_PASSWORD: "your-secret-key",
      MINIO_UPDATE: "off",
      MINIO_BROWSER: "off",
      no_proxy: "*",
    };
    for (const name of [".docker/cli-plugins", "s3/backups"])
      mkdirSync(join(directory, name), { recursive: true });
    symlinkSync(COMPOSE, join(directory, ".docker/cli-plugins/docker-compose"));
    for (const name of ["compose.yaml", "compose.tls.yaml", "compose.acl.yaml"])
      cpSync(join(ROOT, "packaging/compose", name), join(directory, name));
    start("minio", MINIO, [
      "server",
      "--quiet",
      `--address=${host.address}:9000`,
      join(directory, "s3"),
    ]);
    await daemon.start();
    await buildImage(daemon, directory, "kvorum");
    await untilSucceeds("MinIO is ready", () =>
      run('curl -fsS "$AWS_ENDPOINT_URL/minio/health/cluster"'),
    );
  });
  after(() => scope[Symbol.asyncDispose]());

  it("keeps every write through a replacement, and recovers from the bucket", async (t) => {
    if (MISSING !== undefined) return cannotRun(t, MISSING);
    await follow("Start three servers");
    const key = await readKey();
    assert.equal(await admitsWithoutKey(), false);
    const visible = "docker compose logs; docker inspect $(docker ps -aq); ps -eww -o args";
    assert(!(await run(`(${visible}) 2>&1`)).includes(key));
    const writer = start("writer", "bash", ["-c", WRITER]);
    await waitForWrites(writer, 10);
    await follow("Replace the containers");
    assert((await run("docker compose exec server3 cat /gossip/gossip-key.hcl")).includes(key));
    await waitForWrites(writer, 10);
    assert.deepEqual(await listLostWrites(listWrites(writer)), []);
    t.diagnostic(`The replacement kept all ${listWrites(writer).length} writes`);

    await follow("Lose everything");
    await writer.kill();
    assert.equal(await run("docker ps -aq; docker volume ls -q"), "");
    await follow("Recover from the bucket");
    assert.notEqual(await readKey(), key);
    const writes = listWrites(writer);
    const lost = await listLostWrites(writes);
    const cutoff = (writes.at(-1)?.at ?? 0) - MAX_BACKUP_LAG_MS;
    assert.deepEqual(
      lost.filter(({ at }) => at < cutoff),
      [],
    );
    await run("docker compose exec server2 kvorum operator verify");
    t.diagnostic(`The recovery lost the last ${lost.length} of ${writes.length} writes`);
  });

  it("enables TLS and ACLs, and stops all servers cleanly", async (t) => {
    if (MISSING !== undefined) return cannotRun(t, MISSING);
    await run(
      "docker compose down --volumes && rm -rf backups && : > .env && docker compose up --wait",
    );
    await follow("TLS and access control");
    await untilSucceeds("the management token works", () =>
      run("docker compose exec server1 kvorum kv put a b"),
    );
    const anonymous = "curl -s --cacert consul-agent-ca.pem -X PUT https://127.0.0.1:8511/v1/kv/a";
    assert.match(await run(anonymous), /Permission denied/);
    await assert.rejects(run("docker compose exec server1 curl server2:8500/livez"), { code: 7 });
    assert.match(await run("docker compose exec server1 kvorum info"), /encrypted = true/);
    await run("docker compose stop");
    assert.equal(await run("docker compose ps --all --format '{{.ExitCode}}'"), "0\n".repeat(5));
  });

  it("keeps its backups on the host, and marks no directory that may be a missing share", async (t) => {
    if (MISSING !== undefined) return cannotRun(t, MISSING);
    await run("docker compose down --volumes && rm -rf backups && : > .env");
    await run(
      "docker compose up --wait && docker compose exec server1 kvorum kv put greeting hello",
    );
    await untilSucceeds("the backup has the key", () => run("grep -rq greeting backups/store"));
    await run("docker compose down && mv backups/store share");
    await run("docker compose run --rm backup-directory && test ! -e backups/store");
    await run("docker compose down --volumes && mkdir backups/store && docker compose up --detach");
    await until("the servers wait for the share", async () =>
      (await run("docker compose logs server1")).includes("neither backups nor a marker"),
    );
    await run("docker compose down --volumes && rmdir backups/store && mv share backups/store");
    await follow("Recover from the bucket");
  });

  it("uses a given key, and generates none for servers that have saved another", async (t) => {
    if (MISSING !== undefined) return cannotRun(t, MISSING);
    await run("docker compose down --volumes && rm -rf backups && : > .env");
    const key = randomBytes(32).toString("base64");
    await run(`KVORUM_GOSSIP_KEY=${key} docker compose up --wait`);
    assert.equal(await readKey(), key);
    await run("docker compose down && docker volume rm kvorum_gossip");
    await assert.rejects(run("docker compose up --wait"));
    assert.match(await run("docker compose logs gossip-key"), /Set KVORUM_GOSSIP_KEY/);
    await run(`KVORUM_GOSSIP_KEY=${key} docker compose up --wait`);
    assert.equal(await admitsWithoutKey(), false);
  });

  it("upgrades a cluster without a key, and adds one, while it takes writes", async (t) => {
    if (MISSING !== undefined || daemon === undefined) return cannotRun(t, MISSING ?? "Docker");
    const program = await oldProgram(t, PREVIOUS_BUILD);
    if (program === undefined) return;
    const release = dirname(dirname(program));
    await buildImage(daemon, join(directory, "old"), "kvorum:old", release);
    await run("docker compose down --volumes && rm -rf backups && : > .env");
    const oldFile = join(release, "packaging/compose/compose.yaml");
    const keyless = join(directory, "keyless.yaml");
    const command = ["touch", "/gossip/none.hcl"];
    writeFileSync(keyless, JSON.stringify({ services: { "gossip-key": { command } } }));
    const files = `--project-directory . --file ${oldFile} --file ${keyless}`;
    await run(`KVORUM_IMAGE=kvorum:old docker compose ${files} up --wait`);
    const writer = start("upgrade-writer", "bash", ["-c", WRITER]);
    await waitForWrites(writer, 10);
    await follow("Replace the containers");
    assert.match(await run("docker compose logs gossip-key"), /not enforced/);
    assert.equal(await admitsWithoutKey(), true);
    await follow("Add the key to a cluster without one");
    await run("docker compose up --wait --force-recreate server1");
    assert.equal(await admitsWithoutKey(), false);
    await waitForWrites(writer, 10);
    await writer.kill();
    assert.deepEqual(await listLostWrites(listWrites(writer)), []);
    await untilSucceeds("the backup has moved to the host", () =>
      run("ls backups/store/*.snap && docker compose exec server1 kvorum status"),
    );
  });
});
