import { existsSync } from "node:fs";
import { statfs } from "node:fs/promises";
import os from "node:os";
import { getBlockBytes } from "../fs/block-size.ts";
import { CgroupReader } from "./cgroup.ts";
import type { HostCounters, ResourceUsageReader } from "./interfaces.ts";
import { extractNumberByPattern, readKernelFile, TICKS_PER_SECOND } from "./kernel-files.ts";
import { ProcessTreeReader } from "./process-trees.ts";

/** The unit of /proc/diskstats, regardless of the device's sector size. */
const SECTOR_BYTES = 512;
const KIB = 1_024;

/** Creates a meter that reads /proc and /sys. Tests pass the directory of a fixture as `root`. */
export function createResourceUsageReader(root = ""): ResourceUsageReader {
  const cgroups = new CgroupReader(root);
  const trees = new ProcessTreeReader(root, cgroups);
  return {
    readHost: (directory) => readHostCounters(root, directory),
    readContainer: (id, pid) => cgroups.readContainer(id, pid),
    readProcessTrees: (directories) => trees.read(directories),
  };
}

/** Reads the machine's counters. `root` is the parent of /proc and /sys. */
async function readHostCounters(root: string, directory: string): Promise<HostCounters> {
  const disk = await readDiskSpace(directory);
  return { disk, ...readCpu(root), ...readMemory(root), ...readDisks(root), ...readNetwork(root) };
}

function readCpu(root: string): Pick<HostCounters, "cores" | "cpuSeconds"> {
  const lines = readKernelFile(`${root}/proc/stat`).match(/^cpu.*/gm);
  if (lines === null) {
    const busyMs = os.cpus().map(({ times }) => times.user + times.nice + times.sys + times.irq);
    return { cores: busyMs.length, cpuSeconds: busyMs.reduce((sum, ms) => sum + ms, 0) / 1_000 };
  }
  const [, user = 0, nice = 0, system = 0, , , irq = 0, softIrq = 0] = lines[0]
    .split(/\s+/)
    .map(Number);
  const ticks = user + nice + system + irq + softIrq;
  return { cores: lines.length - 1, cpuSeconds: ticks / TICKS_PER_SECOND };
}

/** Reports no usage outside Linux, where `os.freemem` counts the file cache as used. */
function readMemory(root: string): Pick<HostCounters, "totalMemoryBytes" | "memoryBytes"> {
  const text = readKernelFile(`${root}/proc/meminfo`);
  const total = extractNumberByPattern(text, /^MemTotal:\s+(\d+)/m);
  const available = extractNumberByPattern(text, /^MemAvailable:\s+(\d+)/m);
  if (total === undefined || available === undefined)
    return { totalMemoryBytes: os.totalmem(), memoryBytes: undefined };
  return { totalMemoryBytes: total * KIB, memoryBytes: Math.max(0, total - available) * KIB };
}

async function readDiskSpace(directory: string): Promise<HostCounters["disk"]> {
  const stats = await statfs(directory).catch(() => undefined);
  if (stats === undefined) return undefined;
  const usedBytes = (stats.blocks - stats.bfree) * getBlockBytes(stats, directory);
  return { usedBytes, totalBytes: usedBytes + stats.bavail * getBlockBytes(stats, directory) };
}

/**
 * Reads physical disks only. Partitions, RAID and loop devices would count the same bytes twice.
 */
function readDisks(root: string): Pick<HostCounters, "diskRead" | "diskWritten"> {
  const disks = readTable(`${root}/proc/diskstats`)
    .map((fields) => fields.slice(2))
    .filter(([name]) => existsSync(`${root}/sys/block/${name}/device`));
  return {
    diskRead: selectColumn(disks, 3, SECTOR_BYTES),
    diskWritten: selectColumn(disks, 7, SECTOR_BYTES),
  };
}

/**
 * Reads the network counters of physical interfaces only, because bridges and tunnels would count
 * the same packets twice. If there are no physical interfaces, as in a container, reads the
 * interfaces of the default routes.
 */
function readNetwork(root: string): Pick<HostCounters, "networkReceived" | "networkTransmitted"> {
  const all = readTable(`${root}/proc/net/dev`).slice(2);
  let selected = all.filter(([name]) => existsSync(`${root}/sys/class/net/${name}/device`));
  if (selected.length === 0) {
    const defaults = readTable(`${root}/proc/net/route`).filter(([, to]) => to === "00000000");
    selected = all.filter(([name]) => defaults.some(([device]) => device === name));
  }
  return {
    networkReceived: selectColumn(selected, 1, 1),
    networkTransmitted: selectColumn(selected, 9, 1),
  };
}

function readTable(path: string): readonly (readonly string[])[] {
  const lines = readKernelFile(path).match(/.+/g) ?? [];
  return lines.map((line) => line.trim().split(/[\s:]+/));
}

/** Maps the first field of each row to the value in `column`, multiplied by `unit`. */
function selectColumn(
  rows: readonly (readonly string[])[],
  column: number,
  unit: number,
): ReadonlyMap<string, number> {
  return new Map(rows.map((fields) => [fields[0] ?? "", Number(fields[column] ?? 0) * unit]));
}
