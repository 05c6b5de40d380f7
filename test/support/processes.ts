import { type ChildProcess, execFileSync, spawn, spawnSync } from "node:child_process";
import {
  closeSync,
  existsSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

const children = new Set<ChildProcess>();
const tempDirectories = new Set<string>();
/** BusyBox's setpriv lacks this option. */
const hasSetpriv = spawnSync("/usr/bin/setpriv", ["--pdeathsig", "KILL", "true"]).status === 0;

process.once("exit", () => {
  for (const child of children) child.kill("SIGKILL");
  for (const directory of tempDirectories) rmSync(directory, { recursive: true, force: true });
});
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const)
  process.once(signal, () => process.exit(1));

/**
 * Creates a temporary directory for one test. It is removed when this process exits, at the latest.
 */
export function createTempDirectory(name: string): string {
  const directory = mkdtempSync(join(tmpdir(), `kv-${name}-`));
  tempDirectories.add(directory);
  return directory;
}

export function removeDirectory(directory: string): void {
  tempDirectories.delete(directory);
  rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
}

/** Reports whether a process with this PID exists and is not a zombie. */
export function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    if (!existsSync("/proc/self/stat"))
      return !execFileSync("/bin/ps", ["-o", "stat=", "-p", String(pid)]).includes("Z");
    return !readFileSync(`/proc/${pid}/stat`, "utf8").includes(") Z ");
  } catch {
    return false; // no such process
  }
}

/** Returns the PID of a process's first child, or 0 if it has none. */
export function getChildPid(pid: number): number {
  return pid === 0
    ? 0
    : Number(readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8").split(" ")[0]);
}

export interface StartOptions {
  readonly command: string;
  readonly args: readonly string[];
  /** File to which stdout and stderr are appended. */
  readonly logFile: string;
  readonly env?: Readonly<Record<string, string>>;
  /** Name of the network namespace to run in. */
  readonly namespace?: string | undefined;
}

/** A child process that is killed when the test process exits for any reason. */
export class RunningProgram {
  readonly exited: Promise<{ readonly code: number | null; readonly signal: string | null }>;
  readonly #child: ChildProcess;
  readonly #logFile: string;
  #ended = false;

  constructor(options: StartOptions) {
    const argv = [
      ...(options.namespace === undefined
        ? []
        : ["nsenter", `--net=/run/netns/${options.namespace}`, "--"]),
      ...(hasSetpriv ? ["/usr/bin/setpriv", "--pdeathsig", "KILL", "--"] : []),
      options.command,
      ...options.args,
    ];
    const log = openSync(options.logFile, "a");
    const child = spawn(argv[0] ?? "", argv.slice(1), {
      stdio: ["ignore", log, log],
      env: { ...process.env, NODE_OPTIONS: "", ...options.env },
    });
    closeSync(log);
    children.add(child);
    this.#child = child;
    this.#logFile = options.logFile;
    this.exited = new Promise((resolve) => {
      const end = (code: number | null, signal: string | null): void => {
        this.#ended = true;
        children.delete(child);
        resolve({ code, signal });
      };
      child.once("exit", end);
      child.once("error", () => end(-1, null));
    });
  }

  get pid(): number {
    return this.#child.pid ?? -1;
  }

  get running(): boolean {
    return !this.#ended;
  }

  signal(name: NodeJS.Signals): void {
    if (!this.#ended) this.#child.kill(name);
  }

  /** Sends SIGKILL and waits for the process to exit. */
  async kill(): Promise<void> {
    this.signal("SIGKILL");
    await this.exited;
  }

  /**
   * Kills the PID namespace that this `unshare --fork` created, and waits until all its processes
   * are gone. Killing `unshare` itself would return while they still run.
   */
  async killNamespace(): Promise<void> {
    const init = this.running ? getChildPid(this.pid) : 0;
    if (init === 0 || !isAlive(init)) return this.kill();
    process.kill(init, "SIGKILL");
    await this.exited;
  }

  /** Sends SIGTERM, then SIGKILL after `graceMs`. Resolves with the exit code. */
  async terminate(graceMs = 30_000): Promise<number | null> {
    this.signal("SIGTERM");
    const timer = setTimeout(() => this.signal("SIGKILL"), graceMs);
    const { code } = await this.exited;
    clearTimeout(timer);
    return code;
  }

  log(): string {
    return readFileSync(this.#logFile, "utf8");
  }

  /** Returns the current resident memory in bytes. */
  memory(): number {
    const kilobytes = /^VmRSS:\s+(\d+) kB/m.exec(
      readFileSync(`/proc/${this.pid}/status`, "utf8"),
    )?.[1];
    return Number(kilobytes ?? 0) * 1024;
  }

  /** Returns the total user and system CPU time in milliseconds. */
  cpuTimeMs(): number {
    return getCpuTimeMs(this.pid);
  }

  /** Like `cpuTimeMs`, but includes the proxy process that an agent has started. */
  cpuTimeWithProxyMs(): number {
    const proxies = readFileSync(`/proc/${this.pid}/task/${this.pid}/children`, "utf8")
      .split(" ")
      .filter((pid) => pid !== "" && isProxy(Number(pid)));
    return proxies.reduce((sum, pid) => sum + getCpuTimeMs(Number(pid)), this.cpuTimeMs());
  }
}

function isProxy(pid: number): boolean {
  try {
    return readFileSync(`/proc/${pid}/comm`, "utf8").startsWith("kvorum: proxy");
  } catch {
    return false; // the process has just exited
  }
}

function getCpuTimeMs(pid: number): number {
  const fields = readFileSync(`/proc/${pid}/stat`, "utf8").split(") ")[1]?.split(" ") ?? [];
  const total = (Number(fields[11]) + Number(fields[12])) * 10; // One clock tick is 10 ms.
  // Read the total for the whole process, because per-thread counters omit threads that have
  // exited.
  return Math.max(total, getThreadCpuTimeMs(pid));
}

/**
 * Returns the CPU time of a process's live threads in milliseconds, with nanosecond precision.
 * Returns 0 if the kernel does not report it.
 */
function getThreadCpuTimeMs(pid: number): number {
  const directory = `/proc/${pid}/task`;
  return readdirSync(directory).reduce((sum, thread) => {
    try {
      return (
        sum + Number(readFileSync(`${directory}/${thread}/schedstat`, "utf8").split(" ")[0]) / 1e6
      );
    } catch {
      return sum; // the thread has just exited
    }
  }, 0);
}
