import { readdir } from "node:fs/promises";
import { basename } from "node:path";
import { setImmediate as yieldToEventLoop } from "node:timers/promises";
import { PROCESS_SCAN_CONCURRENCY } from "../limits.ts";
import { computeTaskProcessMarker } from "../process/detached.ts";
import type { CgroupReader } from "./cgroup.ts";
import type { UsageCounters } from "./interfaces.ts";
import { extractNumberByPattern, readKernelFile, TICKS_PER_SECOND } from "./kernel-files.ts";

/** The parent PID and task marker that a process had when it was first seen. */
interface Ancestry {
  readonly parent: number;
  /** The RLIMIT_LOCKS value that identifies the process's task. See `computeTaskProcessMarker`. */
  readonly mark: string;
}

interface ProcessStat {
  readonly parent: number;
  /** Includes the CPU time of the children that the process has reaped. */
  readonly ticks: number;
}

interface Tree {
  readonly mainPid: number;
  readonly mark: string;
  /**
   * The task's own cgroup. A task has one only if it has resource limits or the agent has a
   * delegated cgroup.
   */
  readonly cgroup: string | undefined;
  members: ReadonlyMap<number, ProcessStat>;
  ticks: number;
}

/** Measures the process trees of tasks from /proc, which needs neither root nor a cgroup. */
export class ProcessTreeReader {
  readonly #proc: string;
  readonly #cgroups: CgroupReader;
  /**
   * The ancestry of every process on the machine, by PID. It is cached so that processes outside
   * any task are read only once.
   */
  #ancestry = new Map<number, Ancestry>();
  #trees = new Map<string, Tree>();

  constructor(root: string, cgroups: CgroupReader) {
    this.#proc = `${root}/proc`;
    this.#cgroups = cgroups;
  }

  async read(directories: readonly string[]): Promise<ReadonlyMap<string, UsageCounters>> {
    this.#trees = new Map(
      directories.map((path) => [path, this.#trees.get(path) ?? this.#createTree(path)]),
    );
    this.#ancestry = directories.length === 0 ? new Map() : await this.#scan();
    const members = groupByTree(this.#ancestry, [...this.#trees.values()]);
    const counters = new Map<string, UsageCounters>();
    for (const [directory, tree] of this.#trees) {
      const measured = this.#measure(tree, members.get(tree) ?? []);
      if (measured !== undefined) counters.set(directory, measured);
      if (counters.size % PROCESS_SCAN_CONCURRENCY === 0) await yieldToEventLoop();
    }
    return counters;
  }

  #createTree(directory: string): Tree {
    const mainPid = extractNumberByPattern(readKernelFile(`${directory}/pid`), /^(\d+)/) ?? 0;
    const cgroup = this.#cgroups.findGroup(mainPid, basename(directory));
    return {
      mainPid,
      cgroup,
      mark: computeTaskProcessMarker(directory),
      members: new Map(),
      ticks: 0,
    };
  }

  async #scan(): Promise<Map<number, Ancestry>> {
    const names = await readdir(this.#proc).catch(() => []);
    const ancestry = new Map<number, Ancestry>();
    let reads = 0;
    for (const pid of names.map(Number).filter(Number.isInteger)) {
      const known = this.#ancestry.get(pid);
      ancestry.set(pid, known ?? this.#readAncestry(pid));
      if (known === undefined && ++reads % PROCESS_SCAN_CONCURRENCY === 0) await yieldToEventLoop();
    }
    return ancestry;
  }

  #readAncestry(pid: number): Ancestry {
    const limits = readKernelFile(`${this.#proc}/${pid}/limits`);
    const [, mark = ""] = /^Max file locks\s+(\d+)/m.exec(limits) ?? [];
    return { parent: this.#readStat(pid)?.parent ?? 0, mark };
  }

  #measure(tree: Tree, pids: readonly number[]): UsageCounters | undefined {
    const members = new Map<number, ProcessStat>();
    for (const pid of pids) {
      const stat = this.#readStat(pid);
      if (stat !== undefined) members.set(pid, stat);
    }
    if (members.size === 0) return undefined;
    tree.ticks += countNewTicks(tree.members, members);
    tree.members = members;
    const workingSet =
      tree.cgroup === undefined ? undefined : this.#cgroups.readWorkingSet(tree.cgroup);
    const memoryBytes = workingSet ?? pids.reduce((sum, pid) => sum + this.#readResident(pid), 0);
    return { cpuSeconds: tree.ticks / TICKS_PER_SECOND, memoryBytes };
  }

  /**
   * Parses /proc/PID/stat (proc(5)). Parsing starts after the last `)`, because the command name
   * can contain any character.
   */
  #readStat(pid: number): ProcessStat | undefined {
    const text = readKernelFile(`${this.#proc}/${pid}/stat`);
    if (text === "") return undefined;
    const fields = text.slice(text.lastIndexOf(")") + 2).split(" ", 15);
    const ticks = fields.slice(11).reduce((sum, field) => sum + Number(field), 0);
    return { parent: Number(fields[1]), ticks };
  }

  #readResident(pid: number): number {
    const status = readKernelFile(`${this.#proc}/${pid}/status`);
    return (extractNumberByPattern(status, /^VmRSS:\s+(\d+)/m) ?? 0) * 1_024;
  }
}

/**
 * Groups processes by task. A process belongs to the tree that matches its task marker, or
 * otherwise to the same tree as its parent.
 */
function groupByTree(
  ancestry: ReadonlyMap<number, Ancestry>,
  trees: readonly Tree[],
): ReadonlyMap<Tree, readonly number[]> {
  const byMark = new Map(trees.filter(({ mark }) => mark !== "").map((tree) => [tree.mark, tree]));
  const owners = new Map<number, Tree | undefined>(trees.map((tree) => [tree.mainPid, tree]));
  const findOwner = (pid: number): Tree | undefined => {
    const entry = ancestry.get(pid);
    if (entry === undefined) return undefined;
    if (!owners.has(pid)) {
      owners.set(pid, undefined); // Reused PIDs can make the cached parents form a cycle.
      owners.set(pid, byMark.get(entry.mark) ?? findOwner(entry.parent));
    }
    return owners.get(pid);
  };
  const members = new Map<Tree, number[]>(trees.map((tree) => [tree, []]));
  for (const pid of ancestry.keys()) {
    const owner = findOwner(pid);
    if (owner !== undefined) members.get(owner)?.push(pid);
  }
  return members;
}

/**
 * Returns the CPU time that a process tree used between two readings. The kernel adds a reaped
 * child's total CPU time to its parent, so the part that earlier readings already counted is
 * subtracted.
 */
function countNewTicks(
  before: ReadonlyMap<number, ProcessStat>,
  after: ReadonlyMap<number, ProcessStat>,
): number {
  let ticks = 0;
  for (const [pid, stat] of after) ticks += stat.ticks - (before.get(pid)?.ticks ?? 0);
  for (const [pid, stat] of before)
    if (!after.has(pid) && before.has(stat.parent)) ticks -= stat.ticks;
  return Math.max(0, ticks);
}
