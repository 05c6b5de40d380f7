import { access, constants, mkdir, readdir, rmdir, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { wrapError } from "../../util/errors.ts";
import { getSystemErrorCode } from "../dial/index.ts";
import { canAccess, readTextOrEmpty } from "../fs/read-text.ts";
import type {
  CgroupManager,
  ProcessLimits,
  UnsupportedCgroupLimits,
} from "../net/host-interfaces.ts";
import { sendSignal } from "./process-table.ts";

/** Timeout and poll interval for a cgroup to become empty after its processes are killed. */
const CGROUP_EMPTY_TIMEOUT_MS = 2_000;
const CGROUP_POLL_INTERVAL_MS = 5;

const ROOT = "/sys/fs/cgroup";
/**
 * The parent cgroup for tasks if no cgroup is delegated to the agent. Only root can create this
 * cgroup.
 */
const DEFAULT_PARENT = "kvorum";
/**
 * The environment variable that specifies the cgroup v2 directory delegated to the agent. The path
 * is relative to the cgroup mount point.
 */
const DELEGATED_VARIABLE = "KVORUM_TASK_CGROUP";
/** The kernel's default CPU accounting period. */
const PERIOD_US = 100_000;
const CONTROLLERS = ["memory", "cpu", "pids"] as const;
/** These files do not exist if the kernel has no swap accounting. */
const SWAP_FILES = ["memory.swap.max", "memory.memsw.limit_in_bytes"];

type Setting = readonly [controller: (typeof CONTROLLERS)[number], file: string, value: string];

/** Puts tasks into Linux control groups, version 1 or 2. */
export class LinuxCgroupManager implements CgroupManager {
  readonly #delegated: string | undefined;
  readonly #root: string;

  constructor({
    delegated = process.env[DELEGATED_VARIABLE],
    root = ROOT,
  }: { readonly delegated?: string | undefined; readonly root?: string } = {}) {
    this.#delegated = delegated || undefined;
    this.#root = root;
  }

  async checkLimits(): Promise<UnsupportedCgroupLimits | undefined> {
    const { isV2, parent } = await this.#layout();
    const working: string[] = [];
    let cause: string | undefined;
    for (const controller of CONTROLLERS) {
      const directory = join(this.#root, isV2 ? "" : controller, parent);
      try {
        await (isV2 ? this.#enable(parent, [controller]) : createDirectory(directory));
        await access(join(directory, "cgroup.procs"), constants.W_OK);
        if (parent !== DEFAULT_PARENT) await this.#checkMigration(parent);
        working.push(controller);
      } catch (error) {
        cause ??= getSystemErrorCode(error);
      }
    }
    return cause === undefined ? undefined : { cause, working };
  }

  async put(name: string, pid: number, limits: ProcessLimits): Promise<void> {
    const { isV2, parent } = await this.#layout();
    const settings = isV2 ? settingsV2(limits) : settingsV1(limits);
    if (settings.length === 0 && parent === DEFAULT_PARENT) return;
    const getDirectory = (controller: string): string =>
      join(this.#root, isV2 ? "" : controller, parent, name);
    const controllers = [...new Set(settings.map(([controller]) => controller))];
    const directories = isV2 ? [getDirectory("")] : controllers.map(getDirectory);
    try {
      if (isV2 && controllers.length > 0) await this.#enable(parent, controllers);
      for (const directory of directories) await mkdir(directory, { recursive: true });
      for (const [controller, file, value] of settings) {
        const path = join(getDirectory(controller), file);
        if (!SWAP_FILES.includes(file) || (await canAccess(path))) await writeFile(path, value);
      }
      for (const directory of directories)
        await writeFile(join(directory, "cgroup.procs"), String(pid));
    } catch (error) {
      throw wrapError("unavailable", "Control groups cannot be used", error);
    }
  }

  async ranOutOfMemory(name: string): Promise<boolean> {
    const paths = this.#candidates(name).flatMap((directory) => [
      join(directory, "memory.events"),
      join(directory, "memory.oom_control"),
    ]);
    const texts = await Promise.all(paths.map(readTextOrEmpty));
    return texts.some((text) => /^oom_kill [1-9]/m.test(text));
  }

  async remove(name: string): Promise<void> {
    await Promise.all(this.#candidates(name).map(destroyCgroup));
  }

  async #layout(): Promise<{ readonly isV2: boolean; readonly parent: string }> {
    const isV2 = await canAccess(join(this.#root, "cgroup.controllers"));
    return { isV2, parent: (isV2 ? this.#delegated : undefined) ?? DEFAULT_PARENT };
  }

  /**
   * Checks that the agent may move a process into `target`. The kernel requires write access to the
   * common ancestor of the old and new cgroups.
   */
  async #checkMigration(target: string): Promise<void> {
    const [, own = "/"] = /^0::(.*)$/m.exec(await readTextOrEmpty("/proc/self/cgroup")) ?? [];
    let ancestor = join("/", target);
    while (ancestor !== "/" && !`${own}/`.startsWith(`${ancestor}/`)) ancestor = dirname(ancestor);
    await access(join(this.#root, ancestor, "cgroup.procs"), constants.W_OK);
  }

  /**
   * Returns the possible cgroup paths of a task. Includes the default paths, because the task may
   * have started before a cgroup was delegated.
   */
  #candidates(name: string): readonly string[] {
    const defaults = ["", ...CONTROLLERS].map((controller) =>
      join(this.#root, controller, DEFAULT_PARENT, name),
    );
    return this.#delegated === undefined
      ? defaults
      : [join(this.#root, this.#delegated, name), ...defaults];
  }

  /** Enables cgroup v2 controllers for the children of `parent`. */
  async #enable(parent: string, controllers: readonly string[]): Promise<void> {
    const line = controllers.map((controller) => `+${controller}`).join(" ");
    if (parent === DEFAULT_PARENT) {
      await writeFile(join(this.#root, "cgroup.subtree_control"), line);
      await createDirectory(join(this.#root, parent));
    }
    await writeFile(join(this.#root, parent, "cgroup.subtree_control"), line);
  }
}

/**
 * Moves a helper process from the agent's cgroup to the delegated cgroup, if there is one. The
 * helper outlives the agent, so the service manager would treat it as a leftover process if it
 * stayed in the agent's cgroup.
 */
export async function moveToHelperCgroup(pid: number): Promise<void> {
  const delegated = process.env[DELEGATED_VARIABLE];
  if (!delegated) return;
  const directory = join(ROOT, delegated, "helpers");
  try {
    await createDirectory(directory);
    await writeFile(join(directory, "cgroup.procs"), String(pid));
  } catch {
    // Ignore the error, because the helper can keep running in the agent's cgroup. `checkLimits`
    // reports problems with the delegated cgroup.
  }
}

/**
 * Returns the cgroup v1 settings for the limits. As in Docker, the swap limit equals the memory
 * limit.
 */
function settingsV1({
  memoryBytes,
  processors,
  processes,
  cpuShares,
}: ProcessLimits): readonly Setting[] {
  const settings: Setting[] = [];
  if (memoryBytes !== undefined) {
    settings.push(
      ["memory", "memory.limit_in_bytes", String(memoryBytes)],
      ["memory", "memory.memsw.limit_in_bytes", String(2 * memoryBytes)],
    );
  }
  if (processors !== undefined) {
    settings.push(
      ["cpu", "cpu.cfs_period_us", String(PERIOD_US)],
      ["cpu", "cpu.cfs_quota_us", String(Math.round(processors * PERIOD_US))],
    );
  }
  if (cpuShares !== undefined) settings.push(["cpu", "cpu.shares", String(cpuShares)]);
  if (processes !== undefined) settings.push(["pids", "pids.max", String(processes)]);
  return settings;
}

/**
 * Returns the cgroup v2 settings for the limits. As in Docker, the swap limit equals the memory
 * limit.
 */
function settingsV2({
  memoryBytes,
  processors,
  processes,
  cpuShares,
}: ProcessLimits): readonly Setting[] {
  const settings: Setting[] = [];
  if (memoryBytes !== undefined)
    settings.push(
      ["memory", "memory.max", String(memoryBytes)],
      ["memory", "memory.swap.max", String(memoryBytes)],
    );
  if (processors !== undefined)
    settings.push(["cpu", "cpu.max", `${Math.round(processors * PERIOD_US)} ${PERIOD_US}`]);
  if (cpuShares !== undefined) {
    // Weights range from 1 to 10,000, and the default of 100 corresponds to 1024 shares.
    const weight = Math.min(10_000, Math.ceil((cpuShares * 100) / 1024));
    settings.push(["cpu", "cpu.weight", String(weight)]);
  }
  if (processes !== undefined) settings.push(["pids", "pids.max", String(processes)]);
  return settings;
}

/** Kills the members of a cgroup and removes it, with any cgroups that the task created inside. */
async function destroyCgroup(directory: string): Promise<void> {
  for (
    const deadline = performance.now() + CGROUP_EMPTY_TIMEOUT_MS;
    ;
    await sleep(CGROUP_POLL_INTERVAL_MS)
  ) {
    try {
      await rmdir(directory);
      return;
    } catch (error) {
      if (getSystemErrorCode(error) !== "EBUSY" || performance.now() > deadline) return;
    }
    // cgroup.kill (Linux 5.14) is atomic, and also reaches processes of other users.
    await writeFile(join(directory, "cgroup.kill"), "1", { flag: "r+" }).catch(async () => {
      for (const pid of (await readTextOrEmpty(join(directory, "cgroup.procs"))).split("\n"))
        sendSignal(Number(pid), "SIGKILL");
    });
    const entries = await readdir(directory, { withFileTypes: true }).catch(() => []);
    await Promise.all(
      entries
        .filter((entry) => entry.isDirectory())
        .map(({ name }) => destroyCgroup(join(directory, name))),
    );
  }
}

/**
 * Creates a directory without creating its parents, because a missing parent means that the cgroup
 * hierarchy is not mounted.
 */
async function createDirectory(path: string): Promise<void> {
  try {
    await mkdir(path);
  } catch (error) {
    if (getSystemErrorCode(error) !== "EEXIST") throw error;
  }
}
