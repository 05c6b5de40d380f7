// The repository and the leader's schedule, with the real restic and a directory.
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { createHash, createSecretKey, randomBytes } from "node:crypto";
import { once } from "node:events";
import { readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { after, before, describe, it } from "node:test";
import { decryptBackup } from "../../../src/cluster/storage/index.ts";
import { createRealPlatform } from "../../../src/lib/platform/index.ts";
import { KvorumError } from "../../../src/lib/util/errors.ts";
import { Scope } from "../../../src/lib/util/scope.ts";
import {
  LOCK_RENEWAL_WAIT_MS,
  STALE_LOCK_AGE_MS,
} from "../../../src/workloads/agent/backup/limits.ts";
import {
  type BackupDescription,
  BackupRepository,
} from "../../../src/workloads/agent/backup/repository.ts";
import type { ResticOptions } from "../../../src/workloads/agent/backup/restic.ts";
import {
  ABANDONED_LOCK_AGE_MS,
  RepositoryScheduler,
} from "../../../src/workloads/daemon/backup-repository.ts";
import { ManualClock } from "../../support/manual-clock.ts";
import { cannotRun } from "../../support/missing.ts";
import { createTempDirectory } from "../../support/processes.ts";
import { findCurrentProgram } from "../../support/programs.ts";
import { until } from "../../support/until.ts";

/** `KVORUM_TEST_RESTIC` selects another version. */
const RESTIC = process.env["KVORUM_TEST_RESTIC"] ?? findCurrentProgram("restic");
const VOLUME: BackupDescription = {
  ...{ kind: "volume", name: "team/a,b=c", node: "n1", clusterId: "old", volumeId: "v1" },
  ...{ tenant: "team", series: "s1", dataId: "d1", recoveryEpoch: "c.1.a", retain: 1 },
  ...{ copy: "live", restoreHook: 'cd "$DATA" &&\nrm a,b + 100%' },
};

describe("a restic repository", { timeout: 240_000 }, () => {
  const scope = new Scope();
  const { signal } = scope;
  const platform = createRealPlatform(scope, { log: { level: "error", write: () => {} } });
  const directory = createTempDirectory("restic");
  const settings = {
    repository: join(directory, "repository"),
    passwordFile: join(directory, "password"),
    environmentFile: "",
    cacheDirectory: join(directory, "cache"),
    env: { PATH: `${dirname(RESTIC ?? "")}:/usr/bin:/bin` },
  };
  const open = (changes: Partial<ResticOptions> = {}): BackupRepository =>
    new BackupRepository({ ...settings, platform, ...changes });
  const repository = open();
  const save = (data: Buffer): Promise<string> =>
    repository.save(VOLUME, (consume) => consume(Readable.from([data])), signal);
  const countFiles = (name: string): number => readdirSync(join(settings.repository, name)).length;

  before(() => writeFileSync(settings.passwordFile, "example-password"));
  after(() => scope[Symbol.asyncDispose]());

  it("says how to install restic", async () => {
    await assert.rejects(open({ env: { PATH: directory } }).list(signal), /apt install restic/);
  });

  it("reports the cause of a panic instead of its stack trace", async () => {
    const bin = createTempDirectory("restic-panic");
    const script = "#!/bin/sh\n{ echo 'panic: out of range'; seq 20; } >&2; exit 2\n";
    writeFileSync(join(bin, "restic"), script, { mode: 0o755 });
    const crashing = open({ env: { PATH: `${bin}:/usr/bin:/bin` } });
    await assert.rejects(crashing.list(signal), /restic: panic: out of range$/);
  });

  it("reports a wrong access key without waiting for restic's retries", async () => {
    const bin = createTempDirectory("restic-key");
    const line =
      "Stat(<config/>) returned error, retrying after 1.2s: Stat: The Access Key Id you provided does not exist in our records.";
    const script = `#!/bin/sh\necho '${line}' >&2; exec sleep 600\n`;
    writeFileSync(join(bin, "restic"), script, { mode: 0o755 });
    const refused = open({ env: { PATH: `${bin}:/usr/bin:/bin` } });
    await assert.rejects(refused.list(signal), { code: "unavailable", message: /Access Key Id/ });
  });

  it("is created only on request, and errors show no credentials", async (t) => {
    if (RESTIC === undefined) return cannotRun(t, "restic");
    const environmentFile = join(directory, "env");
    writeFileSync(environmentFile, '# S3\nAWS_SECRET_ACCESS_KEY="hunter2"\n');
    const missing = open({ repository: join(directory, "hunter2"), environmentFile });
    await assert.rejects(missing.list(signal), ({ message }: Error) => {
      assert.match(message, /Every node must mount the same directory.*kvorum backup init/);
      assert.doesNotMatch(message, /hunter2/);
      return true;
    });
    await assert.rejects(save(randomBytes(4_000_000)), /Is there a repository/);
    await repository.create(signal);
  });

  it("returns a backup as it was saved", async (t) => {
    if (RESTIC === undefined) return cannotRun(t, "restic");
    const data = randomBytes(3_000_000);
    const saved = await save(data);
    const [backup = assert.fail()] = await repository.list(signal);
    const { id, time: _time, bytes: _bytes, ...description } = backup;
    assert.ok(id.startsWith(saved));
    assert.deepEqual(description, VOLUME);
    assert.ok(data.equals(await buffer(repository.read(backup, signal))));
  });

  it("reports a snapshot that it cannot read", async (t) => {
    if (RESTIC === undefined) return cannotRun(t, "restic");
    const data = randomBytes(200);
    const id = createHash("sha256").update(data).digest("hex");
    const path = join(settings.repository, "snapshots", id);
    writeFileSync(path, data);
    t.after(() => rmSync(path));
    const problems: string[] = [];
    const listed = await repository.list(signal, { onIncomplete: (one) => problems.push(one) });
    assert.equal(listed.length, 1);
    assert.match(problems.join(), new RegExp(id.slice(0, 8)));
  });

  it("says that an append-only server refuses deletions", async (t) => {
    const rclone = findCurrentProgram("rclone");
    if (RESTIC === undefined || rclone === undefined) return cannotRun(t, "restic and rclone");
    const PATH = `${dirname(rclone)}:${settings.env.PATH}`;
    const env = { PATH, RCLONE_APPEND_ONLY: "true", RCLONE_CONFIG: "/dev/null" };
    const guarded = open({ repository: `rclone:${settings.repository}`, env });
    const ids = (await repository.list(signal)).map(({ id }) => id);
    await assert.rejects(guarded.remove(ids, false, signal), /refuses deletions(?!.*\.go:)/);
  });

  it("saves nothing if the producer fails after the last byte", async (t) => {
    if (RESTIC === undefined) return cannotRun(t, "restic");
    const failed = repository.save(
      VOLUME,
      async (consume) => {
        await consume(Readable.from([randomBytes(1_000_000)]));
        throw new Error("the hold has lapsed");
      },
      signal,
    );
    await assert.rejects(failed, /the hold has lapsed/);
    assert.equal(countFiles("snapshots"), 1);
    assert.equal(countFiles("locks"), 0);
  });

  it("saves nothing if the agent is killed during a backup, which blocks deletion", async (t) => {
    if (RESTIC === undefined) return cannotRun(t, "restic");
    await save(Buffer.from("second"));
    const [oldest = assert.fail()] = await repository.list(signal);
    const toUrl = (path: string): string => new URL(`../../../src/${path}`, import.meta.url).href;
    const script = `
      const { BackupRepository } = await import("${toUrl("workloads/agent/backup/repository.ts")}");
      const { realClock: clock } = await import("${toUrl("lib/platform/index.ts")}");
      async function* stall() {
        yield Buffer.alloc(1_000_000);
        yield Buffer.alloc(1_000_000);
        console.log("restic is reading");
        await new Promise(() => {});
      }
      await new BackupRepository({ ...${JSON.stringify(settings)}, platform: { clock } })
        .save(${JSON.stringify(VOLUME)}, (consume) => consume(stall()), new AbortController().signal);`;
    const path = join(directory, "agent.mjs");
    writeFileSync(path, script);
    const agent = spawn(process.execPath, [...process.execArgv, path], {
      stdio: ["ignore", "pipe", "inherit"],
    });
    t.after(() => agent.kill("SIGKILL"));
    await once(agent.stdout, "data");
    const commands = execFileSync("ps", ["-eww", "-o", "args"], { encoding: "utf8" });
    assert.ok(!commands.includes(settings.repository));
    await assert.rejects(repository.remove([oldest.id], true, signal), { code: "conflict" });

    agent.kill("SIGKILL");
    await until("restic has exited, so that an operator can remove its lock", async () => {
      const location = ["--repo", settings.repository, "--password-file", settings.passwordFile];
      execFileSync(RESTIC, [...location, "--no-cache", "unlock"]);
      await repository.remove([oldest.id], true, signal);
      return true;
    });
    assert.equal(countFiles("snapshots"), 1);
    assert.equal(countFiles("locks"), 0);
  });

  it("keeps the lock of a machine with the same host name until it is no longer renewed", async (t) => {
    if (RESTIC === undefined) return cannotRun(t, "restic");
    const holder = spawn(RESTIC, ["--no-cache", "backup", "--stdin"], {
      env: { RESTIC_REPOSITORY: settings.repository, RESTIC_PASSWORD_FILE: settings.passwordFile },
      stdio: ["pipe", "ignore", "ignore"],
    });
    t.after(() => holder.kill("SIGKILL"));
    await new Promise((resolve) => holder.stdin.write(Buffer.alloc(1_000_000), resolve));
    // The lock now looks like that of a running clone: this host name, and an unknown PID.
    holder.kill("SIGKILL");
    await once(holder, "exit");

    const clock = new ManualClock();
    const leader = open({ platform: { ...platform, clock } });
    const prune = (): Promise<void> => leader.remove(["--keep-last=9"], true, signal);
    await assert.rejects(prune(), { code: "conflict" });
    assert.equal(countFiles("locks"), 1);
    clock.advanceTo(clock.now() + STALE_LOCK_AGE_MS);
    await assert.rejects(prune(), { code: "conflict" });
    assert.equal(countFiles("locks"), 0);
    await assert.rejects(prune(), /renew their locks/);
    clock.advanceTo(clock.now() + LOCK_RENEWAL_WAIT_MS);
    await prune();
  });

  it("is unlocked by the leader once another machine's exclusive lock is no longer renewed", async (t) => {
    if (RESTIC === undefined) return cannotRun(t, "restic");
    // `check` takes the lock, and then waits for a writer to open the index that is a FIFO.
    const index = join(settings.repository, "index", "0".repeat(64));
    execFileSync("mkfifo", [index]);
    const script = 'hostname dead-machine && exec restic --no-cache "$@"';
    const holder = spawn("unshare", ["--uts", "sh", "-c", script, "sh", "check"], {
      env: {
        ...settings.env,
        RESTIC_REPOSITORY: settings.repository,
        RESTIC_PASSWORD_FILE: settings.passwordFile,
      },
      stdio: "ignore",
    });
    t.after(() => holder.kill("SIGKILL"));
    await until("the repository is locked", () => repository.findExclusiveLock(signal));
    holder.kill("SIGKILL");
    rmSync(index);

    const clock = new ManualClock();
    const scheduler = new RepositoryScheduler({
      ...{ repository, platform: { ...platform, clock }, datacenter: "dc1", nodeName: "n1" },
      settings: { intervalMs: 3_600_000, retain: 1, retainDays: 0, retainMonths: 0 },
      failures: new Map(),
      isLeader: () => true,
      getClusterId: () => "unlocked",
      saveSnapshot: () => Promise.reject(new KvorumError("conflict", "no snapshot is needed")),
      getMasterKey: () => undefined,
    });
    await scheduler.check(signal);
    assert.equal(countFiles("locks"), 1);
    clock.advanceTo(clock.now() + ABANDONED_LOCK_AGE_MS);
    await scheduler.check(signal);
    assert.equal(await repository.findExclusiveLock(signal), undefined);
  });

  it("takes encrypted snapshots of a new cluster without expiring the old one's", async (t) => {
    if (RESTIC === undefined) return cannotRun(t, "restic");
    const archive = readFileSync(
      new URL("../../fixtures/consul-snapshots/keys-and-sessions.snap", import.meta.url),
    );
    const master = createSecretKey(randomBytes(32));
    const lead = (clusterId: string, intervalMs: number): Promise<void> =>
      new RepositoryScheduler({
        ...{ repository, platform, datacenter: "dc1", nodeName: "n1" },
        settings: { intervalMs, retain: 1, retainDays: 0, retainMonths: 0 },
        failures: new Map(),
        isLeader: () => true,
        getClusterId: () => clusterId,
        saveSnapshot: async () => Readable.from([archive]),
        getMasterKey: () => master,
      }).check(signal);
    await lead("old", 1);
    await lead("new", 1);
    await lead("new", 1);
    const backups = await repository.list(signal);
    assert.deepEqual(
      backups.map(({ series }) => series),
      ["s1", "old", "new"],
    );
    // The next leader finds that no snapshot is due.
    await lead("new", 3_600_000);
    assert.deepEqual(await repository.list(signal), backups);
    const stored = await buffer(repository.read(backups[1] ?? assert.fail(), signal));
    assert.ok(!stored.equals(archive));
    assert.ok(archive.equals(await buffer(decryptBackup(Readable.from([stored]), [master]))));
  });

  it("expires no backup after it has lost a file, and the leader logs the damage", async (t) => {
    if (RESTIC === undefined) return cannotRun(t, "restic");
    const listPacks = (): string[] =>
      readdirSync(join(settings.repository, "data"), { recursive: true, encoding: "utf8" }).filter(
        (path) => path.includes("/"),
      );
    const intact = listPacks();
    await save(randomBytes(1_000));
    const added = listPacks().find((path) => !intact.includes(path)) ?? assert.fail();
    rmSync(join(settings.repository, "data", added));
    const snapshotCount = countFiles("snapshots");
    const lines: unknown[] = [];
    const write = (line: unknown): void => void lines.push(line);
    const failures = new Map();
    await new RepositoryScheduler({
      ...{ repository, datacenter: "dc1", nodeName: "n1" },
      platform: createRealPlatform(scope, { log: { level: "error", write } }),
      settings: { intervalMs: 3_600_000, retain: 1, retainDays: 0, retainMonths: 0 },
      failures,
      isLeader: () => true,
      getClusterId: () => "new",
      saveSnapshot: () => assert.fail("no snapshot is due"),
      getMasterKey: () => undefined,
    }).check(signal);
    assert.equal(countFiles("snapshots"), snapshotCount);
    assert.equal(failures.get("verification")?.Code, "backup-damaged");
    await until("the damage is logged", () => lines.join().includes("Backups may be damaged"));
  });
});
