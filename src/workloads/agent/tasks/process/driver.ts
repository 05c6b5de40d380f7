import {
  Deadline,
  type Logger,
  type RealPlatform,
  type SupervisedTask,
  type SuspendedProcess,
} from "../../../../lib/platform/index.ts";
import { crashOnBug } from "../../../../lib/util/assert.ts";
import { createChildAbortController } from "../../../../lib/util/async/abort.ts";
import { getErrorMessage, KvorumError } from "../../../../lib/util/errors.ts";
import { explain, quote, UNHEALTHY_PROCESS_ERROR } from "../../../../model/index.ts";
import {
  type ContainerSpec,
  getContainerView,
  getStopGraceMs,
  getUnsupportedProcessOptions,
  isComposeTask,
  type LogLine,
  type MissingCapabilities,
  needsContainerSupervisor,
  type TaskRow,
} from "../../../../model/workload/index.ts";
import { NodeFullError, TaskError } from "../errors.ts";
import { getContainerSpec } from "../expand-spec.ts";
import type {
  ActionTimeoutOptions,
  AwaitingHealthListener,
  ContainerAssignment,
  ContainerAttemptLogOptions,
  TaskAssignment,
  TaskDriver,
  TaskExit,
  TaskRuntimeInfo,
} from "../interfaces.ts";
import { HEALTH_CHECK_OUTPUT_MAX_BYTES, KILLED_EXIT_CODE } from "../limits.ts";
import {
  buildExecContext,
  type ExecContextOptions,
  markEnvSourcesOptional,
} from "./exec-context.ts";
import { ProcessHealthChecker } from "./health.ts";
import { ProcessLogManager } from "./output.ts";
import { ProcessPortAllocator } from "./ports.ts";
import {
  getProcessId,
  getTaskIdFromProcessId,
  type ProcessRecord,
  TaskDirectory,
} from "./record.ts";
import { listMainProcessPorts, ProcessSandboxDriver } from "./sandboxes.ts";
import { applyCgroupLimits, writeSecretsAndConfigs } from "./setup.ts";

export interface ProcessDriverOptions
  extends ExecContextOptions,
    Pick<RealPlatform, "clock" | "jobs" | "random" | "files" | "network">,
    Pick<RealPlatform, "detached" | "processes" | "limitedGroups" | "growingFiles"> {
  readonly logger: Logger;
  /** Parent of the per-task directories. */
  readonly directory: string;
}

const NEVER_STARTED: ProcessRecord = { pid: 0, identity: "", logWriters: [], ports: [], fault: "" };

const START_FAILED = "starting process failed: ";

/**
 * Runs tasks as host processes. They survive agent restarts and are identified by a record file per
 * task.
 */
export class ProcessDriver implements TaskDriver {
  readonly sandboxes: ProcessSandboxDriver;
  readonly #options: ProcessDriverOptions;
  readonly #ports: ProcessPortAllocator;
  /** Keyed by `getProcessId`. */
  readonly #outputs = new Map<string, ProcessLogManager>();

  constructor(options: ProcessDriverOptions) {
    this.#options = options;
    this.#ports = new ProcessPortAllocator(options);
    this.sandboxes = new ProcessSandboxDriver(options.files, options.directory, this.#ports);
  }

  async validate({ id, spec }: TaskRow): Promise<void> {
    const options = getUnsupportedProcessOptions(spec).join(", ");
    if (options === "") return;
    if (needsContainerSupervisor(spec))
      throw new TaskError(`a process does not support ${options}`);
    // Log a warning instead of failing. The API rejects these options, but services created by an
    // earlier version may have them and must keep running.
    this.#options.logger.warn("Ignoring options that do not apply to a process", {
      task: id,
      options,
    });
  }

  async prepare(work: TaskAssignment): Promise<void> {
    const { Command = [], Args = [], StopSignal } = getContainerSpec(work);
    if (Command.length + Args.length === 0)
      throw new TaskError("No command specified: add one after the image name `process`");
    if (StopSignal && !this.#options.detached.isSignal(StopSignal))
      throw new TaskError(`Invalid signal: ${StopSignal}`);
    if (work.run === undefined) await this.validate(work.task);
    // Build the execution context early to detect a missing secret or config. A supervised process
    // then waits for the data instead of failing at start.
    else await buildExecContext(work, [], this.#options);
    await this.#taskDirectory(getProcessId(work)).create();
  }

  async start(
    work: TaskAssignment,
    signal: AbortSignal,
    onAwaitingHealth?: AwaitingHealthListener,
  ): Promise<TaskRuntimeInfo | undefined> {
    const id = getProcessId(work);
    const record = (await this.#taskDirectory(id).read()) ?? (await this.#launch(work));
    await this.#recordStopPolicy(work, record);
    const health = this.#health(work);
    const mayStartSlowly = isComposeTask(work.task) && work.task.status.state !== "running";
    const info = health && mayStartSlowly ? await this.#getRuntimeInfo(work, record) : undefined;
    if (info !== undefined) onAwaitingHealth?.(info);
    const failure = await this.#whileAlive(id, { record, signal }, (over) =>
      health?.waitUntilHealthy(over, info && ((output) => onAwaitingHealth?.(info, output))),
    );
    if (failure !== undefined)
      await this.#terminate(work, { ...record, fault: `${UNHEALTHY_PROCESS_ERROR}: ${failure}` });
    return (await this.#options.detached.isAlive(record))
      ? this.#getRuntimeInfo(work, record)
      : undefined;
  }

  async ended(work: TaskAssignment, signal: AbortSignal): Promise<TaskExit> {
    const id = getProcessId(work);
    const record = await this.#taskDirectory(id).read();
    if (record === undefined) throw new TaskError("The directory of the task was removed");
    const failure = await this.#whileAlive(id, { record, signal }, (over) => {
      const unhealthy = this.#health(work)?.waitUntilUnhealthy(over);
      return unhealthy ?? this.#options.detached.ended(record, over).then(() => undefined);
    });
    if (failure !== undefined)
      await this.#terminate(work, { ...record, fault: `${UNHEALTHY_PROCESS_ERROR}: ${failure}` });
    const ranOutOfMemory = await this.#options.limitedGroups.ranOutOfMemory(id);
    await this.#cleanUp(id, record);
    const info = await this.#getRuntimeInfo(work, record);
    const outOfMemory = ranOutOfMemory && info.exitCode !== 0;
    const { fault = "" } = (await this.#taskDirectory(id).read()) ?? {};
    return {
      info: { ...info, outOfMemory },
      error: outOfMemory ? explain("out-of-memory") : undefined,
      ...(fault !== "" && { error: quote(fault), isUnhealthy: true }),
    };
  }

  async stop(work: TaskAssignment): Promise<TaskRuntimeInfo | undefined> {
    const id = getProcessId(work);
    const record = await this.#taskDirectory(id).read();
    if (record === undefined) return undefined;
    await this.#terminate(work, record);
    await this.#cleanUp(id, record);
    return this.#getRuntimeInfo(work, record);
  }

  async exec(
    work: TaskAssignment,
    command: readonly string[],
    { timeoutMs, signal }: ActionTimeoutOptions,
  ): Promise<string | undefined> {
    try {
      const { ports = [] } = (await this.#taskDirectory(getProcessId(work)).read()) ?? {};
      const { context } = await buildExecContext(
        markEnvSourcesOptional(work),
        ports,
        this.#options,
      );
      const { env, ...place } = context;
      const request = {
        command,
        env,
        place,
        timeoutMs,
        keepBytes: HEALTH_CHECK_OUTPUT_MAX_BYTES,
        signal,
      };
      const { exitCode, timedOut, output } = await this.#options.processes.run(request);
      if (exitCode === 0) return undefined;
      if (timedOut) return `timed out after ${timeoutMs / 1000} s`;
      return output.retained.toString("utf8").trim() || `exit code ${exitCode ?? KILLED_EXIT_CODE}`;
    } catch (error) {
      return getErrorMessage(error);
    }
  }

  logs(
    task: TaskRow,
    request: ContainerAttemptLogOptions,
    signal: AbortSignal,
  ): AsyncIterable<readonly LogLine[]> {
    const id = getProcessId({ task, run: request.run });
    const isOver = async (): Promise<boolean> => {
      const record = await this.#taskDirectory(id).read();
      return record !== undefined && !(await this.#options.detached.isLogging(record));
    };
    return this.#output(id).lines(request, { isOver, signal });
  }

  removeRun(work: ContainerAssignment): Promise<void> {
    return this.#removeProcess(getProcessId(work));
  }

  async remove(taskId: string): Promise<void> {
    for (const id of await this.#options.files.list(this.#options.directory))
      if (id !== taskId && getTaskIdFromProcessId(id) === taskId) await this.#removeProcess(id);
    await this.sandboxes.release(taskId);
    await this.#removeProcess(taskId);
  }

  async listTaskIds(): Promise<readonly string[]> {
    const processIds = await this.#options.files.list(this.#options.directory);
    return [...new Set(processIds.map(getTaskIdFromProcessId))];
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

  async #removeProcess(id: string): Promise<void> {
    const directory = this.#taskDirectory(id);
    await this.#cleanUp(id, (await directory.read()) ?? NEVER_STARTED);
    await directory.remove();
    this.#options.detached.forget(directory.path);
    this.#outputs.delete(id);
  }

  /** Spawns the process and keeps it paused until its record has been written to disk. */
  async #launch(work: TaskAssignment): Promise<ProcessRecord> {
    const { detached, taskFiles } = this.#options;
    const id = getProcessId(work);
    const directory = this.#taskDirectory(id);
    let held: SuspendedProcess | undefined;
    let ports: ProcessRecord["ports"] = [];
    try {
      if (work.run === undefined)
        ports = await this.#ports.take(listMainProcessPorts(work.task), getContainerSpec(work));
      const { context, expansion } = await buildExecContext(work, ports, this.#options);
      await writeSecretsAndConfigs(work, expansion, taskFiles, context.user);
      const command = [...(expansion.spec.Command ?? []), ...(expansion.spec.Args ?? [])];
      held = await detached.start({ ...context, command, directory: directory.path });
      await applyCgroupLimits(work, held.mainPid, this.#options);
      const { pid, identity, logWriters } = held;
      const record = { pid, identity, logWriters, ports, fault: "" };
      await directory.write(record);
      await held.release();
      return record;
    } catch (error) {
      held?.cancel();
      await this.#cleanUp(id, { ...NEVER_STARTED, ports });
      if (error instanceof NodeFullError) throw error;
      throw new TaskError(START_FAILED + getErrorMessage(error), { cause: error });
    }
  }

  async #recordStopPolicy(work: TaskAssignment, record: ProcessRecord): Promise<void> {
    const { signal, graceMs } = getStopPolicy(getContainerSpec(work));
    await this.#options.detached
      .recordStopPolicy(this.#supervised(getProcessId(work), record), signal, graceMs)
      .catch((error: unknown) => {
        crashOnBug(error);
        this.#options.logger.warn("Cannot record how to stop a task at shutdown", {
          task: work.task.id,
          error,
        });
      });
  }

  /** Returns the process's health checker, or `undefined` if it has no health check. */
  #health(work: TaskAssignment): ProcessHealthChecker | undefined {
    const check = getContainerView(getContainerSpec(work)).healthCheck;
    if (check === undefined) return undefined;
    return new ProcessHealthChecker({
      clock: this.#options.clock,
      check,
      probe: (timeoutMs, signal) => this.exec(work, check.command, { timeoutMs, signal }),
    });
  }

  /**
   * Runs an operation while the process is alive, and maintains its logs meanwhile. Rejects with
   * code `unavailable` if the signal aborts.
   */
  async #whileAlive<T>(
    id: string,
    { record, signal }: { readonly record: ProcessRecord; readonly signal: AbortSignal },
    run: (over: AbortSignal) => Promise<T> | undefined,
  ): Promise<T | undefined> {
    using over = createChildAbortController(signal);
    const keeping = this.#maintainOutput(id, over.signal);
    try {
      const running = run(over.signal);
      const waitForExit = (): Promise<undefined> =>
        this.#options.detached.ended(record, over.signal).then(() => undefined);
      const result = running && (await Promise.race([running, waitForExit()]));
      if (signal.aborted)
        throw new KvorumError("unavailable", "The wait for the process was canceled");
      return result;
    } finally {
      over.abort();
      await keeping;
    }
  }

  /**
   * Records timestamps for a task's log files and rotates the files until the signal aborts. Runs
   * once more after the abort to capture the final output.
   */
  async #maintainOutput(taskId: string, signal: AbortSignal): Promise<void> {
    const { jobs, logger } = this.#options;
    using job = jobs.add({ name: "process log rotation" });
    let hasWarned = false;
    const warnOnce = (error: unknown): void => {
      crashOnBug(error);
      if (!hasWarned)
        logger.warn("Cannot limit the size of a task's output", { task: taskId, error });
      hasWarned = true;
    };
    await this.#output(taskId).maintain(job, warnOnce, signal).catch(warnOnce);
  }

  /** Sends the task's stop signal, and waits for at most its grace period. */
  async #terminate(work: TaskAssignment, record: ProcessRecord): Promise<void> {
    const id = getProcessId(work);
    const { detached, clock } = this.#options;
    const { signal, graceMs } = getStopPolicy(getContainerSpec(work));
    if (record.fault !== "") await this.#taskDirectory(id).write(record);
    using deadline = new Deadline(clock, graceMs, undefined);
    const keeping = this.#maintainOutput(id, deadline.signal);
    try {
      await detached.stop(this.#supervised(id, record), signal, deadline.signal);
    } finally {
      deadline.abort();
      await keeping;
    }
  }

  /**
   * Kills the remaining processes of a task and releases its resources. Rejects with code
   * `unavailable` while the main process survives, so that the task is not reported as stopped.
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

  async #getRuntimeInfo(work: TaskAssignment, record: ProcessRecord): Promise<TaskRuntimeInfo> {
    const { detached } = this.#options;
    const same = {
      containerId: "",
      ports: record.ports,
      address: "",
      hasHealthCheck: getContainerView(getContainerSpec(work)).healthCheck !== undefined,
    };
    const { pid, exitCode } = await detached.outcome(this.#taskDirectory(getProcessId(work)).path);
    if (exitCode === undefined && (await detached.isAlive(record)))
      return { ...same, pid, exitCode: 0 };
    // No exit code was recorded: the process was killed along with its supervisor, or the host went
    // down.
    return { ...same, pid: 0, exitCode: exitCode ?? KILLED_EXIT_CODE };
  }

  #output(taskId: string): ProcessLogManager {
    const { clock, growingFiles: files } = this.#options;
    const output =
      this.#outputs.get(taskId) ??
      new ProcessLogManager({ clock, files, directory: this.#taskDirectory(taskId).path });
    this.#outputs.set(taskId, output);
    return output;
  }

  #taskDirectory(taskId: string): TaskDirectory {
    return new TaskDirectory(this.#options.files, this.#options.directory, taskId);
  }
}

function getStopPolicy(spec: ContainerSpec): { readonly signal: string; readonly graceMs: number } {
  return { signal: spec.StopSignal || "SIGTERM", graceMs: getStopGraceMs(spec) };
}
