import { existsSync } from "node:fs";
import type { UsageCounters } from "./interfaces.ts";
import { extractNumberByPattern, readKernelFile } from "./kernel-files.ts";

const NUMBER = /^(\d+)/;

/** The files of one cgroup version. Paths are relative to the mount point. */
interface CgroupLayout {
  readonly cpu: { readonly controller: string; readonly file: string };
  readonly cpuPattern: RegExp;
  readonly cpuUnitsPerSecond: number;
  readonly memory: { readonly controller: string; readonly file: string };
  readonly inactivePattern: RegExp;
  /** Regular expression that extracts the path of the memory cgroup from /proc/PID/cgroup. */
  readonly membershipPattern: RegExp;
}

const V1: CgroupLayout = {
  cpu: { controller: "/cpuacct", file: "cpuacct.usage" },
  cpuPattern: NUMBER,
  cpuUnitsPerSecond: 1e9,
  memory: { controller: "/memory", file: "memory.usage_in_bytes" },
  inactivePattern: /^total_inactive_file (\d+)/m,
  membershipPattern: /^\d+:(?:[^:]*,)?memory(?:,[^:]*)?:(.*)$/m,
};

const V2: CgroupLayout = {
  cpu: { controller: "", file: "cpu.stat" },
  cpuPattern: /^usage_usec (\d+)/m,
  cpuUnitsPerSecond: 1e6,
  memory: { controller: "", file: "memory.current" },
  inactivePattern: /^inactive_file (\d+)/m,
  membershipPattern: /^0::(.*)$/m,
};

/** Reads usage from cgroup files, version 1 or 2. `root` is the parent of /proc and /sys. */
export class CgroupReader {
  readonly #root: string;
  readonly #mount: string;
  readonly #layout: CgroupLayout;

  constructor(root: string) {
    this.#root = root;
    this.#mount = `${root}/sys/fs/cgroup`;
    this.#layout = existsSync(`${this.#mount}/cgroup.controllers`) ? V2 : V1;
  }

  /**
   * Reads a container's CPU and memory usage. Looks up the cgroup by PID first, then tries the
   * default path of each cgroup driver.
   */
  readContainer(id: string, pid: number): UsageCounters | undefined {
    const paths = [
      this.findGroup(pid, id),
      `/system.slice/docker-${id}.scope`,
      `/docker/${id}`,
      `/machine.slice/libpod-${id}.scope`,
    ];
    for (const path of paths.filter((candidate) => candidate !== undefined)) {
      const cpuSeconds = this.#readCpuSeconds(path);
      const memoryBytes = cpuSeconds === undefined ? undefined : this.readWorkingSet(path);
      if (cpuSeconds !== undefined && memoryBytes !== undefined) return { cpuSeconds, memoryBytes };
    }
    return undefined;
  }

  /**
   * Returns the process's cgroup path, truncated after the first segment that contains `name`.
   * Returns `undefined` if no segment does, which happens if the PID was reused or comes from
   * another namespace or machine.
   */
  findGroup(pid: number, name: string): string | undefined {
    if (pid <= 0) return undefined;
    const membership = readKernelFile(`${this.#root}/proc/${pid}/cgroup`);
    const segments = this.#layout.membershipPattern.exec(membership)?.[1]?.split("/") ?? [];
    const depth = segments.findIndex((segment) => segment.includes(name));
    return depth === -1 ? undefined : segments.slice(0, depth + 1).join("/");
  }

  readWorkingSet(path: string): number | undefined {
    const { memory, inactivePattern } = this.#layout;
    const directory = `${this.#mount}${memory.controller}${path}`;
    const usage = extractNumberByPattern(readKernelFile(`${directory}/${memory.file}`), NUMBER);
    if (usage === undefined) return undefined;
    const inactive = extractNumberByPattern(
      readKernelFile(`${directory}/memory.stat`),
      inactivePattern,
    );
    return computeWorkingSetBytes(usage, inactive ?? 0);
  }

  #readCpuSeconds(path: string): number | undefined {
    const { cpu, cpuPattern, cpuUnitsPerSecond } = this.#layout;
    const text = readKernelFile(`${this.#mount}${cpu.controller}${path}/${cpu.file}`);
    const units = extractNumberByPattern(text, cpuPattern);
    return units === undefined ? undefined : units / cpuUnitsPerSecond;
  }
}

/** Subtracts the inactive file cache from a cgroup's memory usage, as `docker stats` does. */
export function computeWorkingSetBytes(usageBytes: number, inactiveFileBytes: number): number {
  return inactiveFileBytes < usageBytes ? usageBytes - inactiveFileBytes : usageBytes;
}
