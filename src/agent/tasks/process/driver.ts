import type {
  Accounts,
  Cgroups,
  Clock,
  DetachedProcesses,
  Files,
  GrowingFiles,
  HeldProcess,
  Logger,
  Network,
  ProcessContext,
  Processes,
  ProcessRestrictions,
  Random,
  SupervisedTask,
} from "../../../lib/platform/index.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import { getErrorMessage, KvorumError } from "../../../lib/util/errors.ts";
import {
  type ContainerSpec,
  getUnsupportedProcessOptions,
  isProcessUlimit,
  type LogLine,
  type MissingCapabilities,
  type NodeDescription,
  type TaskLogOptions,
  type TaskRow,
} from "../../../model/index.ts";
import { TaskError } from "../errors.ts";
import { type ExpandedSpec, expandTaskSpec } from "../expand-spec.ts";
import type { TaskAssignment, TaskDriver, TaskExit, TaskRuntimeInfo } from "../interfaces.ts";
import { HEALTH_OUTPUT_BYTES, KILLED_EXIT_CODE, STOP_GRACE_MS } from "../limits.ts";
import { listPayloads, type TaskFiles, type TaskPayload } from "../payloads.ts";
import { buildProcessEnvironment } from "./environment.ts";
import { getHealthCheckCommand, ProcessHealthChecker } from "./health.ts";
import { ProcessOutput } from "./output.ts";
import { ProcessPorts } from "./ports.ts";
import { type ProcessRecord, TaskDirectory } from "./record.ts";

export interface ProcessDriverOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly files: Files;
  readonly network: Network;
  readonly detached: DetachedProcesses;
  readonly processes: Processes;
  readonly accounts: Accounts;
  readonly limitedGroups: Cgroups;
  readonly growingFiles: GrowingFiles;
  readonly taskFiles: TaskFiles;
  /** Parent of the per-task directories. */
  readonly directory: string;
  /** The default working directory. */
  readonly workingDirectory: string;
  /** The agent's own environment. */
  readonly env: Readonly<Record<string, string | undefined>>;
  node(): Promise<NodeDescription>;
}

/** The execution context of a task's process and its health checks. */
interface ExecContext extends ProcessContext {
  readonly env: Readonly<Record<string, string>>;
}

const NEVER_STARTED: ProcessRecord = { pid: 0, identity: "", logWriters: [], ports: [], fault: "" };

const START_FAILED = "starting process failed: ";

/**
 * Runs tasks as host processes. They survive agent restarts and are identified by a record file per
 * task.
 */
export class ProcessDriver implements TaskDriver {
  readonly #options: ProcessDriverOptions;
  readonly #ports: ProcessPorts;
  /** Keyed by task ID. */
  readonly #outputs = new Map<string, ProcessOutput>();

  constructor(options: ProcessDriverOptions) {
    this.#options = options;
    this.#ports = new ProcessPorts(options);
  }

  async prepare({ task }: TaskAssignment): Promise<void> {
    const {
      Command: command = [],
      Args: args = [],
      StopSignal: stopSignal,
    } = task.spec.ContainerSpec ?? {};
    if (command.length + args.length === 0)
      throw new TaskError("No command given: what follows the image name `process` is the command");
    if (stopSignal && !this.#options.detached.isSignal(stopSignal))
      throw new TaskError(`Invalid signal: ${stopSignal}`);
    // The API now rejects these options, but only warn here so that services created by an earlier
    // version keep running.
    const options = getUnsupportedProcessOptions(task.spec).join(", ");
    if (options !== "")
      this.#options.logger.warn("Ignoring options that do not apply to a process", {
        task: task.id,
        options,
      });
    await this.#taskDirectory(task.id).create();
  }

  async start(work: TaskAssignment, signal: AbortSignal): Promise<TaskRuntimeInfo | undefined> {
    const { task } = work;
    const record = (await this.#taskDirectory(task.id).read()) ?? (await this.#launch(work));
    await this.#recordStopPolicy(task, record);
    const failure = await this.#whileAlive(task, { record, signal }, (over) =>
      this.#health(task, record)?.then((health) => health.waitUntilHealthy(over)),
    );
    if (failure !== undefined)
      await this.#terminate(task, { ...record, fault: `unhealthy: ${failure}` });
    return (await this.#options.detached.isAlive(record))
      ? this.#getRuntimeInfo(task, record)
      : undefined;
  }

  async ended({ task }: TaskAssignment, signal: AbortSignal): Promise<TaskExit> {
    const record = await this.#taskDirectory(task.id).read();
    if (record === undefined) throw new TaskError("The folder of the task was removed");
    const failure = await this.#whileAlive(task, { record, signal }, (over) => {
      const unhealthy = this.#health(task, record)?.then((health) =>
        health.waitUntilUnhealthy(over),
      );
      return unhealthy ?? this.#options.detached.ended(record, over).then(() => undefined);
    });
    if (failure !== undefined)
      await this.#terminate(task, { ...record, fault: `unhealthy: ${failure}` });
    const ranOutOfMemory = await this.#options.limitedGroups.ranOutOfMemory(task.id);
    await this.#cleanUp(task.id, record);
    const info = await this.#getRuntimeInfo(task, record);
    const { fault = "" } = (await this.#taskDirectory(task.id).read()) ?? {};
    return {
      facts: info,
      fault: fault || (ranOutOfMemory && info.exitCode !== 0 ? "out of memory" : ""),
    };
  }

  async stop({ task }: TaskAssignment): Promise<TaskRuntimeInfo | undefined> {
    const record = await this.#taskDirectory(task.id).read();
    if (record === undefined) return undefined;
    await this.#terminate(task, record);
    await this.#cleanUp(task.id, record);
    return this.#getRuntimeInfo(task, record);
  }

  logs(
    { id }: TaskRow,
    request: TaskLogOptions,
    signal: AbortSignal,
  ): AsyncIterable<readonly LogLine[]> {
    const isOver = async (): Promise<boolean> => {
      const record = await this.#taskDirectory(id).read();
      return record !== undefined && !(await this.#options.detached.isLogging(record));
    };
    return this.#output(id).lines(request, { isOver, signal });
  }

  async remove(taskId: string): Promise<void> {
    const directory = this.#taskDirectory(taskId);
    const record = await directory.read();
    await this.#cleanUp(taskId, record ?? NEVER_STARTED);
    await directory.remove();
    this.#options.detached.forget(directory.path);
    this.#outputs.delete(taskId);
  }

  listTaskIds(): Promise<readonly string[]> {
    return this.#options.files.list(this.#options.directory);
  }

  async keepNetworks(): Promise<void> {
    // Processes use the host network.
  }

  async missingCapabilities(): Promise<MissingCapabilities> {
    const [limits, ownNames] = await Promise.all([
      this.#options.limitedGroups.checkLimits(),
      this.#options.accounts.ownNames(),
    ]);
    const limitsReason = `the agent cannot use cgroups to limit processes (${limits?.cause}): run it as root or from the Debian package`;
    const userReason = "only an agent that runs as root can run a process as another user";
    return {
      ...(limits && { "process-limits": { reason: limitsReason, except: limits.working } }),
      ...(ownNames && { "process-user": { reason: userReason, except: ownNames } }),
    };
  }

  /** Spawns the process and keeps it paused until its record has been written to disk. */
  async #launch(work: TaskAssignment): Promise<ProcessRecord> {
    const { task } = work;
    const { detached } = this.#options;
    const directory = this.#taskDirectory(task.id);
    let held: HeldProcess | undefined;
    let ports: ProcessRecord["ports"] = [];
    try {
      const expansion = expandTaskSpec(task, await this.#options.node());
      ports = await this.#ports.take(task, expansion.spec);
      const execContext = await this.#buildExecContext(task, expansion, ports);
      if (listPayloads(expansion.spec).length > 0)
        await this.#writePayloads(work, expansion, execContext);
      const command = [...(expansion.spec.Command ?? []), ...(expansion.spec.Args ?? [])];
      held = await detached.start({ ...execContext, command, directory: directory.path });
      await this.#limit(task, held.mainPid);
      const record = {
        pid: held.pid,
        identity: held.identity,
        logWriters: held.logWriters,
        ports,
        fault: "",
      };
      await directory.write(record);
      await held.release();
      return record;
    } catch (error) {
      held?.cancel();
      await this.#cleanUp(task.id, { ...NEVER_STARTED, ports });
      throw new TaskError(START_FAILED + getErrorMessage(error), { cause: error });
    }
  }

  async #writePayloads(
    work: TaskAssignment,
    expansion: ExpandedSpec,
    { user }: ExecContext,
  ): Promise<void> {
    const { taskFiles } = this.#options;
    await taskFiles.createDirectory(work.task.id, { uid: -1, gid: -1 });
    for (const { kind, name, uid, gid } of await taskFiles.write(work, expansion, getPayloadPath)) {
      // Accept a UID or GID of 0, which is the default. With a non-root agent, the process runs as
      // the agent's user, who owns the file.
      const { fixedOwner } = taskFiles;
      if (![0, fixedOwner?.uid].includes(uid) || ![0, fixedOwner?.gid].includes(gid)) {
        throw new TaskError(
          `only an agent that runs as root can give ${kind} ${name} to ${uid}:${gid}; remove its uid and gid`,
        );
      }
    }
    // Change the directory's owner last, so that the task's user cannot redirect the writes above.
    if (user !== undefined) await taskFiles.createDirectory(work.task.id, user);
  }

  async #buildExecContext(
    task: TaskRow,
    expansion: ExpandedSpec,
    ports: ProcessRecord["ports"],
  ): Promise<ExecContext> {
    const { accounts, taskFiles, env: own, workingDirectory } = this.#options;
    const { User: name, Groups: groups = [], Dir: directory } = expansion.spec;
    const named = name ? await accounts.find(name, groups) : undefined;
    const user =
      named ??
      (groups.length === 0
        ? undefined
        : await accounts.find(String(taskFiles.fixedOwner?.uid ?? 0), groups));
    const files =
      listPayloads(expansion.spec).length === 0 ? undefined : await taskFiles.getDirectory(task.id);
    const env = buildProcessEnvironment(task, expansion, { own, ports, user: named, files });
    return {
      env,
      workingDirectory: directory || workingDirectory,
      user,
      restrictions: getRestrictions(expansion.spec),
    };
  }

  /**
   * Moves the process into its cgroup. Throws if the task has resource limits that cannot be
   * applied.
   */
  async #limit(task: TaskRow, pid: number): Promise<void> {
    const {
      NanoCPUs: cpus,
      MemoryBytes: memory,
      Pids: maxPids = 0,
    } = task.spec.Resources?.Limits ?? {};
    const limits = {
      memoryBytes: memory || undefined,
      processors: cpus ? cpus / 1e9 : undefined,
      processes: maxPids > 0 ? maxPids : undefined,
    };
    try {
      await this.#options.limitedGroups.put(task.id, pid, limits);
    } catch (error) {
      if (cpus || memory || maxPids > 0)
        throw new TaskError(`cannot apply the task's resource limits: ${getErrorMessage(error)}`, {
          cause: error,
        });
      this.#options.logger.warn("Running a task in the agent's cgroup", {
        task: task.id,
        error: getErrorMessage(error),
      });
    }
  }

  async #recordStopPolicy(task: TaskRow, record: ProcessRecord): Promise<void> {
    const { signal, graceMs } = getStopPolicy(task);
    await this.#options.detached
      .recordStopPolicy(this.#supervised(task.id, record), signal, graceMs)
      .catch((error: unknown) => {
        crashOnBug(error);
        this.#options.logger.warn("Cannot record how to stop a task at shutdown", {
          task: task.id,
          error: getErrorMessage(error),
        });
      });
  }

  /** Returns the task's health checker, or `undefined` if it has no health check. */
  #health(task: TaskRow, { ports }: ProcessRecord): Promise<ProcessHealthChecker> | undefined {
    const check = task.spec.ContainerSpec?.Healthcheck;
    const command = getHealthCheckCommand(check);
    if (check === undefined || command === undefined) return undefined;
    return this.#getExecContext(task, ports).then((execContext) => {
      const { env, ...place } = execContext;
      const probe = async (timeoutMs: number, signal: AbortSignal): Promise<string | undefined> => {
        try {
          const { exitCode, timedOut, output } = await this.#options.processes.run({
            command,
            env,
            place,
            timeoutMs,
            keepBytes: HEALTH_OUTPUT_BYTES,
            signal,
          });
          if (exitCode === 0) return undefined;
          const outputText = output.retained.toString("utf8").trim();
          return timedOut
            ? `no answer within ${timeoutMs / 1000} s`
            : outputText || `exit code ${exitCode ?? KILLED_EXIT_CODE}`;
        } catch (error) {
          return getErrorMessage(error);
        }
      };
      return new ProcessHealthChecker({ clock: this.#options.clock, check, probe });
    });
  }

  async #getExecContext(task: TaskRow, ports: ProcessRecord["ports"]): Promise<ExecContext> {
    return this.#buildExecContext(task, expandTaskSpec(task, await this.#options.node()), ports);
  }

  /**
   * Runs an operation while the process is alive, and maintains its logs meanwhile. Rejects with
   * `unavailable` if the signal aborts.
   */
  async #whileAlive<T>(
    task: TaskRow,
    { record, signal }: { readonly record: ProcessRecord; readonly signal: AbortSignal },
    run: (over: AbortSignal) => Promise<T> | undefined,
  ): Promise<T | undefined> {
    const over = new AbortController();
    const end = (): void => over.abort();
    signal.addEventListener("abort", end, { once: true });
    if (signal.aborted) end();
    const keeping = this.#maintainOutput(task.id, over.signal);
    try {
      const running = run(over.signal);
      const result =
        running === undefined
          ? undefined
          : await Promise.race([
              running,
              this.#options.detached.ended(record, over.signal).then(() => undefined),
            ]);
      if (signal.aborted)
        throw new KvorumError("unavailable", "No one is waiting for the process any more");
      return result;
    } finally {
      end();
      signal.removeEventListener("abort", end);
      await keeping;
    }
  }

  /** Timestamps and rotates a task's output until the signal aborts, then runs one final pass. */
  async #maintainOutput(taskId: string, signal: AbortSignal): Promise<void> {
    try {
      await this.#output(taskId).maintain(signal);
    } catch (error) {
      crashOnBug(error);
      this.#options.logger.warn("Cannot limit the size of a task's output", {
        task: taskId,
        error: getErrorMessage(error),
      });
    }
  }

  /** Sends the task's stop signal, and waits for at most its grace period. */
  async #terminate(task: TaskRow, record: ProcessRecord): Promise<void> {
    const { detached, clock } = this.#options;
    const { signal, graceMs } = getStopPolicy(task);
    if (record.fault !== "") await this.#taskDirectory(task.id).write(record);
    const deadline = new AbortController();
    using _timer = clock.after(graceMs, () => deadline.abort());
    const keeping = this.#maintainOutput(task.id, deadline.signal);
    try {
      await detached.stop(this.#supervised(task.id, record), signal, deadline.signal);
    } finally {
      deadline.abort();
      await keeping;
    }
  }

  /**
   * Kills the remaining processes of a task and releases its resources. Rejects with `unavailable`
   * while the main process survives, so that the task is not reported as stopped.
   */
  async #cleanUp(taskId: string, record: ProcessRecord): Promise<void> {
    const { detached, limitedGroups, taskFiles, logger } = this.#options;
    const supervised = this.#supervised(taskId, record);
    await limitedGroups.remove(taskId);
    const survivors = await detached.killTree(supervised);
    if (survivors.length > 0) {
      logger.warn("Cannot kill some processes of a task", {
        task: taskId,
        pids: survivors.join(" "),
      });
      const { pid } = await detached.outcome(supervised.directory);
      if (survivors.includes(pid))
        throw new KvorumError("unavailable", `Process ${pid} has not exited after SIGKILL`);
    }
    await Promise.all([
      taskFiles.remove(taskId),
      this.#maintainOutput(taskId, AbortSignal.abort()),
    ]);
    this.#ports.release(record.ports);
  }

  #supervised(id: string, record: ProcessRecord): SupervisedTask {
    return { ...record, id, directory: this.#taskDirectory(id).path };
  }

  async #getRuntimeInfo(task: TaskRow, record: ProcessRecord): Promise<TaskRuntimeInfo> {
    const { detached } = this.#options;
    const same = {
      containerId: "",
      ports: record.ports,
      address: "",
      hasHealthCheck: getHealthCheckCommand(task.spec.ContainerSpec?.Healthcheck) !== undefined,
    };
    const { pid, exitCode } = await detached.outcome(this.#taskDirectory(task.id).path);
    if (exitCode === undefined && (await detached.isAlive(record)))
      return { ...same, pid, exitCode: 0 };
    // No exit code was recorded: the process was killed along with its supervisor, or the host went
    // down.
    return { ...same, pid: 0, exitCode: exitCode ?? KILLED_EXIT_CODE };
  }

  #output(taskId: string): ProcessOutput {
    const { clock, growingFiles: files } = this.#options;
    const output =
      this.#outputs.get(taskId) ??
      new ProcessOutput({ clock, files, directory: this.#taskDirectory(taskId).path });
    this.#outputs.set(taskId, output);
    return output;
  }

  #taskDirectory(taskId: string): TaskDirectory {
    return new TaskDirectory(this.#options.files, this.#options.directory, taskId);
  }
}

function getStopPolicy({ spec }: TaskRow): { readonly signal: string; readonly graceMs: number } {
  const { StopSignal: signal, StopGracePeriod: graceNs } = spec.ContainerSpec ?? {};
  return {
    signal: signal || "SIGTERM",
    graceMs: graceNs === undefined ? STOP_GRACE_MS : graceNs / 1e6,
  };
}

function getRestrictions(spec: ContainerSpec): ProcessRestrictions | undefined {
  const {
    Ulimits: limits = [],
    CapabilityAdd: capabilityAdd = [],
    CapabilityDrop: capabilityDrop = [],
  } = spec;
  const ulimits = limits
    .filter(isProcessUlimit)
    .map(({ Name: name, Soft: soft, Hard: hard }) => ({ name, soft, hard }));
  return ulimits.length + capabilityAdd.length + capabilityDrop.length === 0
    ? undefined
    : { ulimits, capabilityAdd, capabilityDrop };
}

/**
 * Returns a payload's relative path. Secrets and configs have separate directories, which a target
 * cannot escape.
 */
function getPayloadPath({ kind, target }: TaskPayload): string {
  const parts = target.split("/").filter((part) => part !== "" && part !== "." && part !== "..");
  return `${kind}s/${parts.join("/")}`;
}
