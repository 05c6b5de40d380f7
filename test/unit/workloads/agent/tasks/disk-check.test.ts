import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { realpathSync } from "node:fs";
import { join } from "node:path";
import { describe, it, type TestContext } from "node:test";
import { DockerApiError, type DockerClient } from "../../../../../src/lib/docker-client/index.ts";
import { hostDisks } from "../../../../../src/lib/platform/fs/host-disks.ts";
import type { FileSystem, Job, Logger } from "../../../../../src/lib/platform/index.ts";
import { Scope } from "../../../../../src/lib/util/scope.ts";
import {
  forgetDirectory,
  parseDiskRecord,
  type VolumeRow,
} from "../../../../../src/model/workload/index.ts";
import { VolumeDiskChecker } from "../../../../../src/workloads/agent/tasks/docker/data/disk-check.ts";
import { HostMountReader } from "../../../../../src/workloads/agent/tasks/mounts/host-mounts.ts";
import { createTempDirectory, removeDirectory } from "../../../../support/processes.ts";
import { SkippingClock } from "../../../../support/skipping-clock.ts";

/** Mounts by their path in the test's directory, each as `DEVICE [TYPE [ROOT]]`. */
type Mounts = Readonly<Record<string, string>>;

interface Change {
  readonly script?: string;
  readonly mounts?: Mounts;
  /** The agent's mounts, if they differ from the host's. */
  readonly ownMounts?: Mounts;
  readonly row?: Partial<VolumeRow>;
  readonly facts?: Parameters<VolumeDiskChecker["findMissingData"]>[2];
}

const BACKED_UP = { backup: { savedAt: 1 } };
const NAMED = { spec: { Name: "data", LocalName: "data", Labels: {} } };
const BINDING = { nodeId: "n1", agentId: "a1", hostname: "h1", index: 1 };
const EMPTY = "rm srv/data/rows";
const REPLACE = "mv srv/data old; mkdir srv/data";
const UNMOUNTED =
  /the data .* is missing on node h1.*mount its disk at .*\/srv, .*adopt --empty data/;
const NO_DIRECTORY = /is missing on node h1.*put the files back.*adopt --empty data/;

/** Creates a host with real files and a fake /proc. `data` links to a directory on the disk `srv`. */
function createHost(test: TestContext) {
  const root = realpathSync(createTempDirectory("a disk"));
  const scope = new Scope();
  test.after(() => scope[Symbol.asyncDispose]());
  test.after(() => removeDirectory(root));
  const run = (script: string) => execFileSync("sh", ["-ec", script], { cwd: root });
  run("mkdir -p srv/data; echo 1 > srv/data/rows; ln -s srv/data data");
  const path = join(root, "data");
  const formatMounts = (mounts: Mounts): string => {
    const lines = Object.entries(mounts).map(([point, source]) => {
      const [device, type = "ext4", from = "/"] = source.split(" ");
      return `2 1 ${device} ${from} ${join(root, point).replaceAll(" ", "\\040")} rw - ${type} x rw`;
    });
    return [...lines, "1 0 8:0 / / rw shared:1 - ext4 /dev/sda rw"].join("\n");
  };
  const proc = new Map([["/proc/7/comm", "dockerd\n"]]);
  const files = {
    list: async () => ["1", "7", "self"],
    read: async (name: string) => Buffer.from(proc.get(name) ?? ""),
  };
  const disks = { ...hostDisks };
  const engine = { address: { socketPath: "engine" }, inspect: async () => ({ Mountpoint: path }) };
  const spec = { Name: "data", HostPath: path, Labels: {} };
  const row = { id: "v1", spec, binding: BINDING, data: "required" } as VolumeRow;
  const state = { row, warnings: 0 };
  const clock = new SkippingClock();
  const job = { run: (pass: () => unknown) => pass(), [Symbol.dispose]: () => undefined } as Job;
  const checker = new VolumeDiskChecker(scope, {
    ...{ nodeId: "n1", clock },
    host: new HostMountReader({ clock, disks, files: files as unknown as FileSystem }),
    engine: engine as unknown as DockerClient,
    monitor: { localDirectory: join(root, "srv"), addJob: () => job },
    logger: { warn: () => state.warnings++ } as unknown as Logger,
    port: {
      // The reports get no response, so a check that waited for one would hang.
      report: ({ volumeDirectory }) =>
        new Promise(() => {
          state.row = { ...state.row, directoryId: volumeDirectory?.directoryId ?? "" };
        }),
    },
  });
  /** Applies a change, and returns why a task would wait. */
  const check = async (change: Change = {}): Promise<string> => {
    const { script, mounts = { srv: "8:1" }, ownMounts = mounts } = change;
    if (script !== undefined) run(script);
    proc.set("/proc/1/mountinfo", formatMounts(mounts));
    proc.set("/proc/self/mountinfo", formatMounts(ownMounts));
    state.row = { ...state.row, ...change.row };
    return (await checker.findMissingData(state.row, scope.signal, change.facts))?.message ?? "";
  };
  return { run, proc, disks, engine, state, clock, checker, check };
}

describe("ordinary work on directories and disks", () => {
  const cases: readonly (readonly [work: string, warnings: number, change: Change])[] = [
    ["rotating a log directory", 0, { script: REPLACE }],
    ["emptying a backed-up inbox", 0, { script: EMPTY, row: BACKED_UP }],
    ["deleting a directory without a backup", 0, { script: "rm -r srv/data" }],
    ["an empty spool with another device number", 0, { script: EMPTY, mounts: { srv: "8:2" } }],
    [
      "a new disk at the same mount point",
      0,
      { script: `${REPLACE}; cp old/* data`, mounts: { srv: "9:0 xfs" }, row: BACKED_UP },
    ],
    ["giving the directory its own disk", 1, { mounts: { "srv/data": "8:2" } }],
    [
      "pointing a symbolic link at a new disk",
      1,
      { script: "mv srv srv2; rm data; ln -s srv2/data data", mounts: { srv2: "8:2" } },
    ],
    ["a single file that an editor replaces", 0, { script: "rm -r srv/data; touch srv/data" }],
    [
      "a systemd unit that hides the directory",
      0,
      { script: "rm -r srv/data", ownMounts: { "": "0:9 tmpfs" }, row: BACKED_UP },
    ],
    [
      "a mount that does not reach the agent's namespace",
      0,
      { script: EMPTY, ownMounts: {}, row: BACKED_UP },
    ],
    ["starting over after down", 0, { script: EMPTY, row: { ...BACKED_UP, data: "removable" } }],
  ];
  for (const [work, warnings, change] of cases)
    it(`blocks nothing after ${work}`, async (test) => {
      const { check, state } = createHost(test);
      await check();
      assert.equal(await check(change), "");
      assert.equal(await check({ ...change, script: ":" }), "");
      assert.equal(state.warnings, warnings);
    });

  it("blocks nothing if 0.7.0 has recorded files that are gone", async (test) => {
    const { check } = createHost(test);
    const row = { ...BACKED_UP, directoryId: "files:n1:/" };
    assert.equal(await check({ script: EMPTY, mounts: {}, row }), "");
  });

  it("blocks nothing after a tmpfs is removed", async (test) => {
    const { check } = createHost(test);
    await check({ mounts: { srv: "0:9 tmpfs" } });
    assert.equal(await check({ script: EMPTY, mounts: {} }), "");
  });

  it("blocks nothing after a task has removed its own mount", async (test) => {
    const { check } = createHost(test);
    await check({ mounts: { "srv/data": "0:50 fuse.rclone" } });
    assert.equal(await check({ mounts: {}, facts: { propagatesMounts: true } }), "");
    assert.match(await check({ mounts: {} }), /mount its disk at .*srv\/data,/);
  });

  it("blocks nothing if the agent runs in a container", async (test) => {
    const { check, proc, state } = createHost(test);
    proc.set("/proc/7/comm", "node\n");
    assert.equal(await check({ script: "rm -r srv", row: { directoryId: "0-1" } }), "");
    assert.equal(state.row.directoryId, "0-1");
  });
});

describe("the check of a volume's disk", () => {
  const cases: readonly (readonly [condition: string, error: RegExp, change: Change])[] = [
    ["the mount point is empty", UNMOUNTED, { script: EMPTY, mounts: {} }],
    ["the mount point has stray files", UNMOUNTED, { mounts: {} }],
    ["a link leads to a missing disk", UNMOUNTED, { script: "rm -r srv/data", mounts: {} }],
    ["a named volume lacks its disk", UNMOUNTED, { mounts: {}, row: NAMED }],
    ["the disk is missing after down", UNMOUNTED, { mounts: {}, row: { data: "removable" } }],
    ["only the agent still has the mount", UNMOUNTED, { mounts: {}, ownMounts: { srv: "8:1" } }],
    [
      "a mount above its own is missing",
      UNMOUNTED,
      { mounts: {}, facts: { propagatesMounts: true } },
    ],
    ["its backed-up directory is gone", NO_DIRECTORY, { script: "rm -r srv/data", row: BACKED_UP }],
    [
      "its new node lacks the directory",
      NO_DIRECTORY,
      { script: "rm -r srv/data", row: { directoryId: "files:n2:/" } },
    ],
  ];
  for (const [condition, error, change] of cases)
    it(`keeps a task waiting if ${condition}`, async (test) => {
      const { check } = createHost(test);
      await check();
      assert.match(await check(change), error);
      assert.match(await check({ ...change, script: ":", row: {} }), error);
    });

  it("warns once if the disk returns after adopt --empty, and guards it again", async (test) => {
    const { check, state } = createHost(test);
    await check({ mounts: {} });
    assert.deepEqual([await check(), await check(), state.warnings], ["", "", 1]);
    assert.match(await check({ mounts: {} }), UNMOUNTED);
  });

  it("ignores the mount that another node had", async (test) => {
    const { check, state } = createHost(test);
    await check();
    const directoryId = String(state.row.directoryId).replace(":n1:", ":n2:");
    assert.equal(await check({ mounts: {}, row: { directoryId } }), "");
  });

  it("converts the record of 0.6.0 for a directory that its workload has emptied", async (test) => {
    const { check } = createHost(test);
    const directoryId = "12-1-2049";
    assert.equal(await check({ script: EMPTY, row: { directoryId } }), "");
    assert.match(await check({ mounts: {} }), UNMOUNTED);
  });

  it("refuses a volume that the engine has lost, and after down only with its disk", async (test) => {
    const { check, engine } = createHost(test);
    await check({ row: NAMED });
    engine.inspect = () => Promise.reject(new DockerApiError(404, "no such volume"));
    assert.match(await check(), /volume data is missing on this node/);
    assert.equal(await check({ row: { data: "removable" } }), "");
    assert.match(await check({ mounts: {} }), UNMOUNTED);
  });

  it("finds a missing disk while a file system hangs", async (test) => {
    const { check, disks, clock } = createHost(test);
    await check();
    disks.inspectDirectory = () => new Promise(() => undefined);
    const results: string[] = [];
    void check({ mounts: {} }).then((result) => results.push(result));
    await clock.skipUntil("the check ends", () => results.length > 0);
    assert.match(results.join(), UNMOUNTED);
  });

  it("records nothing while a restore holds the volume", async (test) => {
    const { check, state } = createHost(test);
    await check({ row: { hold: { id: "restore", reason: "a restore" } } });
    assert.equal(state.row.directoryId, undefined);
  });

  it("keeps another node's record until an unreachable directory is known to exist", async (test) => {
    const { check, disks, state } = createHost(test);
    disks.inspectDirectory = async (realPath) => ({ realPath, contents: "unknown" });
    await check({ row: { directoryId: "files:n2:/" } });
    assert.equal(parseDiskRecord(state.row), undefined);
    await check({ facts: { isCreated: true } });
    assert.equal(parseDiskRecord(state.row), "/");
  });

  it("records the disk without a start", async (test) => {
    const { check, checker, clock, state } = createHost(test);
    await check();
    state.row = forgetDirectory(state.row);
    checker.follow([state.row]);
    await clock.skipUntil("it has a disk", () => parseDiskRecord(state.row) !== undefined);
  });
});
