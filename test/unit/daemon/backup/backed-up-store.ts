import { createSecretKey, randomBytes } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import type { RaftLogEntry } from "../../../../src/cluster/raft/index.ts";
import { scanFrames } from "../../../../src/daemon/backup/frames.ts";
import {
  BackupScheduler,
  ChainChecker,
  DestinationGuard,
  LogArchiver,
  openDestination,
} from "../../../../src/daemon/backup/index.ts";
import { type BackupPoint, buildFromBackups } from "../../../../src/daemon/recovery/index.ts";
import { type Clock, JobSupervisor } from "../../../../src/lib/platform/index.ts";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import { asLogIndex } from "../../../../src/lib/util/ids.ts";
import { Listeners } from "../../../../src/lib/util/listeners.ts";
import { Scope } from "../../../../src/lib/util/scope.ts";
import { writeArchive } from "../../../../src/server/snapshot-archive/index.ts";
import { StateStore } from "../../../../src/server/state/index.ts";
import { until } from "../../../support/until.ts";
import { command, metaAt, StorageFixture } from "../../cluster/storage/fixture.ts";
import { listKeys, put, raiseVersion } from "./commands.ts";

const HOUR_MS = 3_600_000;
const master = createSecretKey(randomBytes(32));

/** A store and its Raft log, whose leaders back it up a hundred times faster than usual. */
export async function createStore(t: Pick<TestContext, "after">, sharedDirectory?: string) {
  const fixture = await StorageFixture.create();
  const scope = new Scope();
  scope.use(fixture);
  t.after(() => scope[Symbol.asyncDispose]());
  const directory = sharedDirectory ?? fixture.directory;
  const control = {
    now: Date.parse("2030-01-01T00:00:00Z"),
    compactedTo: 0,
    term: 0,
    onSnapshot: () => {},
    master,
    unreadablePath: "",
    disk: Promise.resolve(),
  };
  const time = () => control.now;
  const after: Clock["after"] = (ms, run) => fixture.platform.clock.after(ms / 100, run);
  const files: typeof fixture.platform.files = Object.create(fixture.platform.files);
  files.size = (path) => control.disk.then(() => fixture.platform.files.size(path));
  files.readAt = async (path, offset, length) => {
    if (path === control.unreadablePath) throw new KvorumError("disk", "EIO");
    return fixture.platform.files.readAt(path, offset, length);
  };
  const state = new StateStore({ pause: async () => {} });
  const log: RaftLogEntry[] = [];
  const applied = new Listeners<void>();
  const apply = (data: Uint8Array) => {
    log.push({ ...command(log.length + 1), kind: "command", data });
    state.apply(log.length, data);
    applied.emit();
  };
  apply(raiseVersion());
  const clock = { now: time, wall: time, after } as Clock;
  const jobs = new JobSupervisor(clock);
  const options = {
    destination: await openDestination(directory, { platform: { ...fixture.platform, files } }),
    settings: { directory, intervalMs: HOUR_MS, retain: 2 },
    datacenter: "dc1",
    serverId: "s1",
    isNewCluster: true,
    dataDir: "",
    platform: { ...fixture.platform, files, clock, jobs },
    failures: new Map(),
    getEpoch: () => state.epoch,
    isLeader: () => true,
    getMasterKey: () => control.master,
    saveSnapshot: async () => {
      control.onSnapshot();
      const content = Buffer.concat([...state.snapshot().chunks()]);
      const chunks = writeArchive({
        meta: metaAt(state.lastIndex),
        id: `1-1-${control.now}`,
        sizeBytes: content.length,
        chunks: [content],
      });
      return { index: state.lastIndex, chunks };
    },
    state,
    getRequestedCheckpoint: () => 0,
    getTerm: () => control.term,
    raft: {
      readBarrier: async () => asLogIndex(log.length),
      onApplied: (listener: () => void) => applied.add(listener),
      listAppliedAfter: (index: number) =>
        index < control.compactedTo ? undefined : log.slice(index),
    },
  };
  const chain = new ChainChecker(options);
  const guard = new DestinationGuard(options);
  const scheduler = new BackupScheduler(options, guard, chain);
  const list = (kind: string) =>
    readdirSync(directory)
      .sort()
      .filter((name) => name.endsWith(`.${kind}.enc`))
      .map((name) => join(directory, name));
  const isSaved = () =>
    list("snap").some((path) => path.endsWith(`-${state.lastIndex}.snap.enc`)) ||
    list("log").some(
      (path) => scanFrames(readFileSync(path)).frames.at(-1)?.last === state.lastIndex,
    );
  const untilSaved = () => until("the backup has the last write", isSaved);
  const write = (name: string, value = "secret") => {
    control.now += 1_000;
    apply(put(name, value, control.now));
  };
  /** Starts a leader, and writes each key in a log object of its own. */
  const lead = async (...names: string[]) => {
    control.term += 1;
    const term = scope.use(new Scope());
    term.spawn("archiver", (signal) =>
      new LogArchiver({ ...options, scheduler, chain, guard }).run(signal),
    );
    await untilSaved();
    for (const name of names) {
      write(name);
      await untilSaved();
    }
    return term;
  };
  return {
    ...options,
    control,
    list,
    apply,
    write,
    lead,
    untilSaved,
    listFaults: () => jobs.list().flatMap(({ fault }) => fault ?? []),
    serveTerm: async (...names: string[]) => (await lead(...names))[Symbol.asyncDispose](),
    check: () => scheduler.check(scope.signal),
    passInterval: () => {
      control.now += HOUR_MS;
      return scheduler.check(scope.signal);
    },
    build: async (at: BackupPoint = {}, epoch = "", from = directory) =>
      listKeys(
        (
          await buildFromBackups({
            destinations: [
              await openDestination(from, { platform: { ...fixture.platform, files } }),
            ],
            masters: [control.master],
            epoch,
            at,
          })
        ).state,
      ).join(""),
  };
}
