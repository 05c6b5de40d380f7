import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { after, describe, it } from "node:test";
import { computeTaskProcessMarker } from "../../../../src/lib/platform/process/detached.ts";
import { createResourceUsageReader } from "../../../../src/lib/platform/usage/reader.ts";
import { createTempDirectory, removeDirectory } from "../../../support/processes.ts";

type Files = Readonly<Record<string, string>>;

const ID = "ab12".repeat(16);
const EXPECTED = { cpuSeconds: 2.5, memoryBytes: 7_000 };

function writeFiles(root: string, files: Files): void {
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  }
}

function createRoot(files: Files): string {
  const root = createTempDirectory("usage");
  after(() => removeDirectory(root));
  writeFiles(root, files);
  return root;
}

const VERSIONS = {
  v1: {
    group: (path: string): Files => ({
      [`sys/fs/cgroup/cpuacct${path}/cpuacct.usage`]: "2500000000\n",
      [`sys/fs/cgroup/memory${path}/memory.usage_in_bytes`]: "10000\n",
      [`sys/fs/cgroup/memory${path}/memory.stat`]: "inactive_file 1\ntotal_inactive_file 3000\n",
    }),
    membership: (path: string): string => `5:cpu,cpuacct:${path}\n4:memory:${path}\n0::/\n`,
  },
  v2: {
    group: (path: string): Files => ({
      "sys/fs/cgroup/cgroup.controllers": "cpu memory\n",
      [`sys/fs/cgroup${path}/cpu.stat`]: "usage_usec 2500000\nuser_usec 1\n",
      [`sys/fs/cgroup${path}/memory.current`]: "10000\n",
      [`sys/fs/cgroup${path}/memory.stat`]: "active_file 1\ninactive_file 3000\n",
    }),
    membership: (path: string): string => `0::${path}\n`,
  },
};

interface FakeProcess {
  readonly parent: number;
  readonly ticks: number;
  readonly reapedTicks?: number;
  readonly mark?: string;
}

/** Returns the files of a process with 100 KiB of resident memory. */
function describeProcess(
  pid: number,
  { parent, ticks, reapedTicks = 0, mark }: FakeProcess,
): Files {
  return {
    [`proc/${pid}/stat`]: `${pid} (a) b) S ${parent} 1 1 0 -1 0 0 0 0 0 ${ticks} 0 ${reapedTicks} 0 20 0\n`,
    [`proc/${pid}/status`]: "VmHWM:\t 999 kB\nVmRSS:\t 100 kB\n",
    [`proc/${pid}/limits`]: `Max file locks   ${mark ?? "unlimited"}   unlimited   locks\n`,
  };
}

for (const [version, { group, membership }] of Object.entries(VERSIONS))
  describe(`usage on cgroup ${version}`, () => {
    for (const [driver, path] of [
      ["cgroupfs", `/docker/${ID}`],
      ["systemd", `/system.slice/docker-${ID}.scope`],
    ] as const)
      it(`reads a container of the ${driver} driver without its PID`, () => {
        assert.deepEqual(
          createResourceUsageReader(createRoot(group(path))).readContainer(ID, 0),
          EXPECTED,
        );
      });

    it("finds a container under a custom parent through a process in a child cgroup", () => {
      const path = `/user.slice/docker-${ID}.scope`;
      const root = createRoot({
        ...group(path),
        "proc/7/cgroup": membership(`${path}/init.scope`),
      });
      assert.deepEqual(createResourceUsageReader(root).readContainer(ID, 7), EXPECTED);
    });

    it("reads nothing if the PID belongs to another cgroup", () => {
      const root = createRoot({ ...group("/other"), "proc/7/cgroup": membership("/other") });
      assert.equal(createResourceUsageReader(root).readContainer(ID, 7), undefined);
    });

    it("reads the working set of a process that has its own cgroup", async () => {
      const root = createRoot({
        ...group("/kvorum/task1"),
        ...describeProcess(7, { parent: 1, ticks: 250 }),
        "proc/7/cgroup": membership("/kvorum/task1"),
        "task1/pid": "7\n",
      });
      const trees = await createResourceUsageReader(root).readProcessTrees([join(root, "task1")]);
      assert.deepEqual([...trees.values()], [EXPECTED]);
    });
  });

describe("usage of a process tree", () => {
  function createTree(): { root: string; mark: string; read: () => Promise<unknown> } {
    const root = createRoot({
      "task/pid": "7\n",
      ...describeProcess(7, { parent: 6, ticks: 100 }),
      ...describeProcess(8, { parent: 7, ticks: 200 }),
      ...describeProcess(6, { parent: 1, ticks: 9_000 }),
    });
    const meter = createResourceUsageReader(root);
    const directory = join(root, "task");
    const read = async (): Promise<unknown> =>
      (await meter.readProcessTrees([directory])).get(directory);
    return { root, read, mark: computeTaskProcessMarker(directory) };
  }

  it("counts a reaped child once", async () => {
    const { root, read } = createTree();
    assert.deepEqual(await read(), { cpuSeconds: 3, memoryBytes: 204_800 });
    removeDirectory(join(root, "proc/8"));
    writeFiles(root, describeProcess(7, { parent: 6, ticks: 100, reapedTicks: 250 }));
    assert.deepEqual(await read(), { cpuSeconds: 3.5, memoryBytes: 102_400 });
  });

  it("includes a daemonized process, and retains its CPU time after it exits", async () => {
    const { root, mark, read } = createTree();
    const parent = mark === "" ? 7 : 1; // Task markers exist only on Linux.
    writeFiles(root, describeProcess(9, { parent, ticks: 100, mark }));
    assert.deepEqual(await read(), { cpuSeconds: 4, memoryBytes: 307_200 });
    removeDirectory(join(root, "proc/9"));
    assert.deepEqual(await read(), { cpuSeconds: 4, memoryBytes: 204_800 });
  });

  it("reads nothing once the processes have exited", async () => {
    const { root, read } = createTree();
    removeDirectory(join(root, "proc"));
    assert.equal(await read(), undefined);
  });
});

describe("usage of the host", () => {
  const NET_DEV = [
    "Inter-| Receive | Transmit",
    " face |bytes packets",
    "    lo: 1 0 0 0 0 0 0 0 1 0 0 0 0 0 0 0",
    "  eth0:5000 0 0 0 0 0 0 0 6000 0 0 0 0 0 0 0",
    "docker0: 2 0 0 0 0 0 0 0 2 0 0 0 0 0 0 0\n",
  ].join("\n");

  it("counts only physical devices, and excludes idle and steal time from CPU usage", async () => {
    const root = createRoot({
      "proc/stat": "cpu  100 20 30 9000 500 4 6 700 0 0\ncpu0 1\ncpu1 1\nintr 1\n",
      "proc/meminfo": "MemTotal: 1000 kB\nMemFree: 100 kB\nMemAvailable: 600 kB\n",
      "proc/diskstats": " 8 0 sda 1 0 10 0 1 0 20 0\n 8 1 sda1 1 0 10 0 1 0 20 0\n",
      "proc/net/dev": NET_DEV,
      "sys/block/sda/device": "",
      "sys/class/net/eth0/device": "",
    });
    const { disk, ...counters } = await createResourceUsageReader(root).readHost(root);
    assert.deepEqual(counters, {
      cores: 2,
      cpuSeconds: 1.6,
      totalMemoryBytes: 1_024_000,
      memoryBytes: 409_600,
      diskRead: new Map([["sda", 5_120]]),
      diskWritten: new Map([["sda", 10_240]]),
      networkReceived: new Map([["eth0", 5_000]]),
      networkTransmitted: new Map([["eth0", 6_000]]),
    });
    assert(disk !== undefined && disk.usedBytes <= disk.totalBytes);
  });

  it("uses the interface of the default route inside a container", async () => {
    const route = "Iface\tDestination\ndocker0\t000011AC\neth0\t00000000\n";
    const root = createRoot({ "proc/net/dev": NET_DEV, "proc/net/route": route });
    const { networkReceived } = await createResourceUsageReader(root).readHost(root);
    assert.deepEqual([...networkReceived.keys()], ["eth0"]);
  });

  it("reports CPU and capacity on a system without /proc", async () => {
    const root = createRoot({});
    const host = await createResourceUsageReader(root).readHost(join(root, "absent"));
    assert(host.cores > 0 && host.cpuSeconds > 0 && host.totalMemoryBytes > 0);
    assert.deepEqual([host.memoryBytes, host.disk, host.diskRead.size], [undefined, undefined, 0]);
  });
});
