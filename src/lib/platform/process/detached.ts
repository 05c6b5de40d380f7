import { type ChildProcess, spawn } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { appendFile, readFile, rm, writeFile } from "node:fs/promises";
import { constants } from "node:os";
import { join, resolve } from "node:path";
import { createInterface } from "node:readline";
import type { Readable } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import { waitForAbort } from "../../util/async/abort.ts";
import { getBackoffMs } from "../../util/async/backoff.ts";
import { KvorumError, wrapError } from "../../util/errors.ts";
import type {
  DetachedProcess,
  DetachedProcessOptions,
  DetachedProcessRunner,
  SupervisedTask,
  SuspendedProcess,
} from "../net/host-interfaces.ts";
import { moveToHelperCgroup } from "./cgroups.ts";
import { resolveExecutable } from "./executable.ts";
import { buildLaunchCommand, DEFAULT_PATH } from "./process-launch.ts";
import {
  getParentPid,
  getProcessIdentity,
  isProcessAlive,
  listProcesses,
  type ProcessEntry,
  sendSignal,
} from "./process-table.ts";

/** Poll interval for processes that are not our children and therefore emit no exit event. */
const DETACHED_PROCESS_POLL_INTERVAL_MS = 250;
/** Timeout for killed processes to exit. Only a process in uninterruptible sleep takes longer. */
const PROCESS_TREE_KILL_TIMEOUT_MS = 10_000;
/** Timeout for a task's log writers to drain their pipes. */
const LOG_DRAIN_TIMEOUT_MS = 10_000;

const PIPES = ["output.pipe", "errors.pipe"];

/** The supervisor survives these signals, which a program may send to its whole process group. */
const TRAPPED_SIGNALS = Object.entries(constants.signals)
  .filter(([name]) => !["SIGKILL", "SIGSTOP", "SIGCHLD", "SIGCONT"].includes(name))
  .map(([, number]) => number)
  .join(" ");

/**
 * Shell script that execs the program. It first sets the RLIMIT_LOCKS value that identifies the
 * task's processes (`ulimit -x` in bash, `-w` in dash). It then reports its own PID and the log
 * writers' PIDs, and waits until the agent has recorded them. If the agent dies first, the program
 * never runs.
 */
const MAIN = [
  'exec 5>&1 >"$0/output.pipe" 2>"$0/errors.pipe"',
  '[ -z "$1" ] || ulimit -S -x "$1" 2>/dev/null || ulimit -S -w "$1" 2>/dev/null',
  'echo "ready $$ $2" >&5',
  "read -r word || exit 137",
  "shift 2",
  'exec "$@" </dev/null 5>&-',
].join("; ");

/**
 * Shell script for the supervisor, which outlives the agent and records the program's exit code.
 *
 * The program's output goes through named pipes, because a program that opens /dev/stdout would
 * truncate a regular log file. The pipes are world-writable so that a program running as another
 * user can reopen them. The task directory's permissions block other processes.
 *
 * A log writer retries after an error instead of exiting, so that a full disk does not kill the
 * program with SIGPIPE.
 */
const SUPERVISOR = [
  `trap : ${TRAPPED_SIGNALS}`,
  "main=$1 dir=$2 mark=$3",
  "shift 3",
  "read -r word || exit 137",
  'mkfifo -m 622 "$dir/output.pipe" "$dir/errors.pipe" 2>&1 || exit 137',
  `copy() { trap '' ${TRAPPED_SIGNALS}; exec >>"$1" <"$1.pipe"; until cat; do sleep 1; done; }`,
  'copy "$dir/output" & writers=$!',
  'copy "$dir/errors" & writers="$writers $!"',
  '/bin/sh -c "$main" "$dir" "$mark" "$writers" "$@"',
  "code=$?",
  'echo $code >"$dir/exit"',
  "exit $code",
].join("; ");

/** Runs programs under a shell supervisor, so that they outlive the agent. */
export class OsDetachedProcessRunner implements DetachedProcessRunner {
  /** Supervisors that this process started, by identity. */
  readonly #children = new Map<string, ChildProcess>();
  /**
   * The supervisors that this process has seen running. Only their session IDs are used to find a
   * task's processes. The session of any other supervisor may have ended while the agent was down,
   * and an unrelated daemon may now have the same session ID.
   */
  readonly #observed = new Set<string>();
  /**
   * Supervisor exit codes by directory. Used if a supervisor could not write its exit file because
   * the disk was full.
   */
  readonly #exitCodes = new Map<string, number>();

  async start(request: DetachedProcessOptions): Promise<SuspendedProcess> {
    const { command, env, workingDirectory, directory } = request;
    const [name = "", ...args] = command;
    const path = await resolveExecutable(name, {
      path: env["PATH"] ?? DEFAULT_PATH,
      directory: workingDirectory,
    });
    const launch = await buildLaunchCommand(
      [env["PATH"] === undefined ? path : name, ...args],
      env,
      request,
    );
    // Remove files left over from a previous start that was interrupted by a crash.
    await removeFiles(directory, [...PIPES, "pid", "exit"]);
    await Promise.all(["output", "errors"].map((file) => appendFile(join(directory, file), "")));
    const mark = computeTaskProcessMarker(directory);
    const supervisor = ["-c", SUPERVISOR, "kvorum-task", MAIN, resolve(directory), mark];
    const child = spawn("/bin/sh", [...supervisor, ...launch.argv], {
      detached: true,
      cwd: workingDirectory,
      env: launch.env,
      stdio: ["pipe", "pipe", "ignore"],
    });
    await once(child, "spawn").catch((error: unknown) => {
      throw wrapError("internal", `Cannot start a process in "${workingDirectory}"`, error);
    });
    // Ignore write errors. They mean that the supervisor was killed, and its exit is reported
    // separately.
    child.stdin.on("error", () => undefined);
    const firstLine = readLine(child.stdout);
    const pid = child.pid ?? 0;
    const cancel = (): void => {
      if (child.exitCode === null && child.signalCode === null && pid > 0)
        process.kill(-pid, "SIGKILL");
    };
    try {
      const identity = await getProcessIdentity(pid);
      this.#children.set(identity, child);
      child.once("exit", (code) => {
        this.#children.delete(identity);
        if (code !== null) this.#exitCodes.set(directory, code);
      });
      await moveToHelperCgroup(pid);
      child.stdin.write("prepare\n");
      const line = await firstLine;
      if (!line.startsWith("ready "))
        throw new KvorumError(
          "internal",
          `Cannot start the supervisor of the process: ${line || "it exited"}`,
        );
      const [mainPid = 0, ...writers] = line.split(" ").slice(1).map(Number);
      await Promise.all([
        writeFile(join(directory, "pid"), `${mainPid}\n`),
        removeFiles(directory, PIPES),
      ]);
      const logWriters = await Promise.all(writers.map(getProcessIdentity));
      const release = async (): Promise<void> => {
        this.#observed.add(identity);
        await new Promise<void>((done) => child.stdin.end("run\n", done));
      };
      return { pid, identity, logWriters, mainPid, release, cancel };
    } catch (error) {
      cancel();
      throw error;
    } finally {
      child.stdout.destroy();
      child.unref();
    }
  }

  async outcome(
    directory: string,
  ): Promise<{ readonly pid: number; readonly exitCode: number | undefined }> {
    // Also read exit.new. Supervisors from earlier versions leave the exit code in that file if
    // `mv` is not in the task's PATH.
    const [pid, exit, unrenamed] = await Promise.all(
      ["pid", "exit", "exit.new"].map((name) => readNumber(join(directory, name))),
    );
    return { pid: pid ?? 0, exitCode: exit ?? unrenamed ?? this.#exitCodes.get(directory) };
  }

  forget(directory: string): void {
    this.#exitCodes.delete(directory);
  }

  async isAlive({ identity }: DetachedProcess): Promise<boolean> {
    const alive = await isProcessAlive(identity);
    if (alive) this.#observed.add(identity);
    return alive;
  }

  async isLogging({ identity, logWriters }: DetachedProcess): Promise<boolean> {
    return (await livePids([identity, ...logWriters])).length > 0;
  }

  async ended(supervisor: DetachedProcess, signal: AbortSignal): Promise<void> {
    const child = this.#children.get(supervisor.identity);
    if (child !== undefined && child.exitCode === null && child.signalCode === null) {
      await Promise.race([
        new Promise<void>((done) => child.once("exit", () => done())),
        waitForAbort(signal),
      ]);
      return;
    }
    // An adopted supervisor is not a child of this process, so it has to be polled.
    while (!signal.aborted && (await this.isAlive(supervisor)))
      await sleep(DETACHED_PROCESS_POLL_INTERVAL_MS);
  }

  isSignal(name: string): boolean {
    return signalNumber(name) !== undefined;
  }

  async recordStopPolicy(
    { directory, identity }: SupervisedTask,
    signal: string,
    graceMs: number,
  ): Promise<void> {
    await writeFile(
      join(directory, "stop"),
      `${signalNumber(signal) ?? constants.signals.SIGTERM} ${Math.ceil(graceMs / 1000)} ${identity}`,
    );
  }

  async stop(task: SupervisedTask, name: string, deadline: AbortSignal): Promise<void> {
    const signal = signalNumber(name);
    if (signal === undefined) throw new KvorumError("bad-request", `Invalid signal: ${name}`);
    if (!(await this.isAlive(task))) return;
    const { pid } = await this.outcome(task.directory);
    if ((await getParentPid(pid)) === task.pid) sendSignal(pid, signal);
    await this.ended(task, deadline);
    if (deadline.aborted) return;
    // Signal the remaining processes too, because a wrapper such as `sh -c` exits without
    // forwarding the signal.
    let remaining = await this.#members(task);
    for (const member of remaining) sendSignal(member, signal);
    for (let polls = 0; remaining.length > 0 && !deadline.aborted; polls++) {
      await sleep(getBackoffMs(polls, 5, DETACHED_PROCESS_POLL_INTERVAL_MS));
      remaining = await this.#members(task);
    }
  }

  async killTree(task: SupervisedTask): Promise<readonly number[]> {
    await this.isAlive(task);
    const killDeadline = performance.now() + PROCESS_TREE_KILL_TIMEOUT_MS;
    let survivors = await this.#members(task);
    for (let polls = 0; survivors.length > 0 && performance.now() < killDeadline; polls++) {
      for (const pid of survivors) sendSignal(pid, "SIGKILL");
      await sleep(getBackoffMs(polls, 1, DETACHED_PROCESS_POLL_INTERVAL_MS));
      survivors = await this.#members(task);
    }
    // The supervisor and the log writers exit by themselves once everything is written.
    const drainDeadline = performance.now() + LOG_DRAIN_TIMEOUT_MS;
    for (let polls = 0; (await this.isLogging(task)) && performance.now() < drainDeadline; polls++)
      await sleep(getBackoffMs(polls, 1, DETACHED_PROCESS_POLL_INTERVAL_MS));
    const stuck = await livePids([task.identity, ...task.logWriters]);
    if (stuck.length > 0) {
      const children = (await listProcesses()).filter(({ parent }) => stuck.includes(parent));
      for (const pid of [...stuck, ...children.map((child) => child.pid)])
        sendSignal(pid, "SIGKILL");
    }
    this.#observed.delete(task.identity);
    return survivors;
  }

  /** Lists the processes of a task, without its supervisor and log writers. */
  async #members(task: SupervisedTask): Promise<readonly number[]> {
    const [supervisor] = await livePids([task.identity]);
    const writers = await livePids(task.logWriters);
    const mark = computeTaskProcessMarker(task.directory);
    const session = this.#observed.has(task.identity) ? task.pid : undefined;
    const table = (await listProcesses()).filter(
      ({ pid, parent }) =>
        ![process.pid, supervisor, ...writers].includes(pid) && !writers.includes(parent),
    );
    const marked = table.filter(
      (entry) =>
        entry.session === session ||
        entry.taskId === task.id ||
        (mark !== "" && entry.lockLimit === mark),
    );
    return withDescendants(marked, table);
  }
}

/**
 * Returns a marker that identifies the processes of a task. The marker is stored in the soft
 * RLIMIT_LOCKS limit, which Linux has not enforced since 2.4.25. Every descendant process inherits
 * the limit, even after changing its title, environment or session. Any user can read the limit, so
 * neither root nor a cgroup is required.
 */
export function computeTaskProcessMarker(directory: string): string {
  if (process.platform !== "linux") return "";
  return String(
    2 ** 52 + createHash("sha256").update(resolve(directory)).digest().readUIntBE(0, 6),
  );
}

function withDescendants(
  roots: readonly ProcessEntry[],
  table: readonly ProcessEntry[],
): readonly number[] {
  const pids = new Set(roots.map(({ pid }) => pid));
  for (let size = 0; size < pids.size; ) {
    size = pids.size;
    for (const { pid, parent } of table) if (pids.has(parent)) pids.add(pid);
  }
  return [...pids];
}

async function livePids(identities: readonly string[]): Promise<readonly number[]> {
  const alive = await Promise.all(identities.map(isProcessAlive));
  return identities
    .filter((_, index) => alive[index])
    .map((identity) => Number.parseInt(identity, 10));
}

/** Parses `SIGTERM`, `TERM` or `15`. */
function signalNumber(name: string): number | undefined {
  const known: Readonly<Record<string, number>> = constants.signals;
  const number = /^\d+$/.test(name)
    ? Number(name)
    : known[name.toUpperCase().replace(/^(SIG)?/, "SIG")];
  return number === undefined || number < 1 || number > 64 ? undefined : number;
}

/** Returns the first line of a stream, or an empty string if the stream ends first. */
function readLine(input: Readable): Promise<string> {
  return new Promise((done) => {
    const lines = createInterface({ input });
    lines.once("line", done).once("close", () => done(""));
  });
}

/** Returns `undefined` unless the file holds a complete line with a number. */
async function readNumber(path: string): Promise<number | undefined> {
  const text = await readFile(path, "latin1").catch(() => "");
  return /^\d+\n$/.test(text) ? Number(text) : undefined;
}

async function removeFiles(directory: string, names: readonly string[]): Promise<void> {
  await Promise.all(names.map((name) => rm(join(directory, name), { force: true })));
}
