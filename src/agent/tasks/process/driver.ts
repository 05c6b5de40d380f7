import type {
  Accounts,
  Clock,
  DetachedProcesses,
  Files,
  GrowingFiles,
  HeldProcess,
  LimitedGroups,
  Logger,
  Network,
  Processes,
  ProcessPlace,
  ProcessRestrictions,
  Random,
  SupervisedTask,
} from "../../../lib/platform/index.ts";
import { passBugs } from "../../../lib/util/assert.ts";
import { KvorumError, messageOf } from "../../../lib/util/errors.ts";
import {
  type ContainerSpec,
  isProcessUlimit,
  type LogLine,
  type MissingCapabilities,
  type NodeDescription,
  type TaskLogOptions,
  type TaskRow,
  unsupportedProcessOptions,
} from "../../../model/index.ts";
import { type Expanded, expanded } from "../expanded.ts";
import { TaskFault } from "../fault.ts";
import { HEALTH_OUTPUT_BYTES, KILLED, STOP_GRACE_MS } from "../limits.ts";
import { type Payload, payloadsOf, type TaskFiles } from "../payloads.ts";
import type { Driver, Ending, Facts, Work } from "../ports.ts";
import { environmentOf } from "./environment.ts";
import { Health, healthCommand } from "./health.ts";
import { Output } from "./output.ts";
import { ProcessPorts } from "./ports.ts";
import { type ProcessRecord, TaskFolder } from "./record.ts";

export interface ProcessDriverOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly files: Files;
  readonly network: Network;
  readonly detached: DetachedProcesses;
  readonly processes: Processes;
  readonly accounts: Accounts;
  readonly limitedGroups: LimitedGroups;
  readonly growingFiles: GrowingFiles;
  readonly taskFiles: TaskFiles;
  /** Holds a folder for each task. */
  readonly folder: string;
  /** Where a process runs that does not say where. */
  readonly workingFolder: string;
  /** The agent's own environment. */
  readonly env: Readonly<Record<string, string | undefined>>;
  node(): Promise<NodeDescription>;
}

/** How a task's programs run: its own and its health checks. */
interface Setting extends ProcessPlace {
  readonly env: Readonly<Record<string, string>>;
}

const NEVER_STARTED: ProcessRecord = { pid: 0, identity: "", logWriters: [], ports: [], fault: "" };

const START_FAILED = "starting process failed: ";

/** Runs tasks as plain processes of this machine. They live on without the agent; a file of each says which one it is. */
export class ProcessDriver implements Driver {
  readonly #with: ProcessDriverOptions;
  readonly #ports: ProcessPorts;
  /** By the task's id. */
  readonly #outputs = new Map<string, Output>();

  constructor(options: ProcessDriverOptions) {
    this.#with = options;
    this.#ports = new ProcessPorts(options);
  }

  async prepare({ task }: Work): Promise<void> {
    const { Command: command = [], Args: args = [], StopSignal: stopSignal } = task.spec.ContainerSpec ?? {};
    if (command.length + args.length === 0) throw new TaskFault("No command given: what follows the image name `process` is the command");
    if (stopSignal && !this.#with.detached.isSignal(stopSignal)) throw new TaskFault(`Invalid signal: ${stopSignal}`);
    // The API rejects these options. A service that an earlier version accepted must still run.
    const options = unsupportedProcessOptions(task.spec).join(", ");
    if (options !== "") this.#with.logger.warn("Ignoring options that do not apply to a process", { task: task.id, options });
    await this.#folder(task.id).make();
  }

  async start(work: Work, signal: AbortSignal): Promise<Facts | undefined> {
    const { task } = work;
    const record = (await this.#folder(task.id).read()) ?? (await this.#begin(work));
    await this.#recordStopPolicy(task, record);
    const why = await this.#while(task, { record, signal }, (over) => this.#health(task, record)?.then((health) => health.started(over)));
    if (why !== undefined) await this.#end(task, { ...record, fault: `unhealthy: ${why}` });
    return (await this.#with.detached.isAlive(record)) ? this.#facts(task, record) : undefined;
  }

  async ended({ task }: Work, signal: AbortSignal): Promise<Ending> {
    const record = await this.#folder(task.id).read();
    if (record === undefined) throw new TaskFault("The folder of the task was removed");
    const why = await this.#while(task, { record, signal }, (over) => {
      const ill = this.#health(task, record)?.then((health) => health.ill(over));
      return ill ?? this.#with.detached.ended(record, over).then(() => undefined);
    });
    if (why !== undefined) await this.#end(task, { ...record, fault: `unhealthy: ${why}` });
    const isFull = await this.#with.limitedGroups.ranOutOfMemory(task.id);
    await this.#clear(task.id, record);
    const facts = await this.#facts(task, record);
    const { fault = "" } = (await this.#folder(task.id).read()) ?? {};
    return { facts, fault: fault || (isFull && facts.exitCode !== 0 ? "out of memory" : "") };
  }

  async stop({ task }: Work): Promise<Facts | undefined> {
    const record = await this.#folder(task.id).read();
    if (record === undefined) return undefined;
    await this.#end(task, record);
    await this.#clear(task.id, record);
    return this.#facts(task, record);
  }

  logs({ id }: TaskRow, wish: TaskLogOptions, signal: AbortSignal): AsyncIterable<readonly LogLine[]> {
    const isOver = async (): Promise<boolean> => {
      const record = await this.#folder(id).read();
      return record !== undefined && !(await this.#with.detached.isLogging(record));
    };
    return this.#output(id).lines(wish, { isOver, signal });
  }

  async remove(taskId: string): Promise<void> {
    const folder = this.#folder(taskId);
    const record = await folder.read();
    await this.#clear(taskId, record ?? NEVER_STARTED);
    await folder.remove();
    this.#with.detached.forget(folder.path);
    this.#outputs.delete(taskId);
  }

  existing(): Promise<readonly string[]> {
    return this.#with.files.list(this.#with.folder);
  }

  async keepNetworks(): Promise<void> {
    // a process is in the node's own network
  }

  async missingCapabilities(): Promise<MissingCapabilities> {
    const [limits, ownNames] = await Promise.all([this.#with.limitedGroups.checkLimits(), this.#with.accounts.ownNames()]);
    const limitsReason = `the agent cannot use cgroups to limit processes (${limits?.cause}): run it as root or from the Debian package`;
    const userReason = "only an agent that runs as root can run a process as another user";
    return {
      ...(limits && { "process-limits": { reason: limitsReason, except: limits.working } }),
      ...(ownNames && { "process-user": { reason: userReason, except: ownNames } }),
    };
  }

  /** Starts the process, which is noted down before it does anything. */
  async #begin(work: Work): Promise<ProcessRecord> {
    const { task } = work;
    const { detached } = this.#with;
    const folder = this.#folder(task.id);
    let held: HeldProcess | undefined;
    let ports: ProcessRecord["ports"] = [];
    try {
      const whole = expanded(task, await this.#with.node());
      ports = await this.#ports.take(task, whole.spec);
      const setting = await this.#setting(task, whole, ports);
      if (payloadsOf(whole.spec).length > 0) await this.#writePayloads(work, whole, setting);
      const command = [...(whole.spec.Command ?? []), ...(whole.spec.Args ?? [])];
      held = await detached.start({ ...setting, command, folder: folder.path });
      await this.#limit(task, held.mainPid);
      const record = { pid: held.pid, identity: held.identity, logWriters: held.logWriters, ports, fault: "" };
      await folder.write(record);
      await held.release();
      return record;
    } catch (error) {
      held?.cancel();
      await this.#clear(task.id, { ...NEVER_STARTED, ports });
      throw new TaskFault(START_FAILED + messageOf(error), { cause: error });
    }
  }

  async #writePayloads(work: Work, whole: Expanded, { user }: Setting): Promise<void> {
    const { taskFiles } = this.#with;
    await taskFiles.makeFolder(work.task.id, { uid: -1, gid: -1 });
    for (const { kind, name, uid, gid } of await taskFiles.write(work, whole, fileOf)) {
      // 0 is the default. Without root, the process runs as the agent's user, which owns the file.
      const { fixedOwner } = taskFiles;
      if (![0, fixedOwner?.uid].includes(uid) || ![0, fixedOwner?.gid].includes(gid)) {
        throw new TaskFault(`only an agent that runs as root can give ${kind} ${name} to ${uid}:${gid}; remove its uid and gid`);
      }
    }
    // Hand the directory over last, so that the task's user cannot redirect the writes above.
    if (user !== undefined) await taskFiles.makeFolder(work.task.id, user);
  }

  async #setting(task: TaskRow, whole: Expanded, ports: ProcessRecord["ports"]): Promise<Setting> {
    const { accounts, taskFiles, env: own, workingFolder } = this.#with;
    const { User: name, Groups: groups = [], Dir: folder } = whole.spec;
    const named = name ? await accounts.find(name, groups) : undefined;
    const user = named ?? (groups.length === 0 ? undefined : await accounts.find(String(taskFiles.fixedOwner?.uid ?? 0), groups));
    const files = payloadsOf(whole.spec).length === 0 ? undefined : await taskFiles.folderOf(task.id);
    const env = environmentOf(task, whole, { own, ports, user: named, files });
    return { env, workingFolder: folder || workingFolder, user, restrictions: restrictionsOf(whole.spec) };
  }

  /** Puts the process into its cgroup. A task with limits never runs without them. */
  async #limit(task: TaskRow, pid: number): Promise<void> {
    const { NanoCPUs: cpus, MemoryBytes: memory, Pids: maxPids = 0 } = task.spec.Resources?.Limits ?? {};
    const limits = { memoryBytes: memory || undefined, processors: cpus ? cpus / 1e9 : undefined, processes: maxPids > 0 ? maxPids : undefined };
    try {
      await this.#with.limitedGroups.put(task.id, pid, limits);
    } catch (error) {
      if (cpus || memory || maxPids > 0) throw new TaskFault(`cannot apply the task's resource limits: ${messageOf(error)}`, { cause: error });
      this.#with.logger.warn("Running a task in the agent's cgroup", { task: task.id, error: messageOf(error) });
    }
  }

  async #recordStopPolicy(task: TaskRow, record: ProcessRecord): Promise<void> {
    const { signal, graceMs } = stopPolicyOf(task);
    await this.#with.detached.recordStopPolicy(this.#supervised(task.id, record), signal, graceMs).catch((error: unknown) => {
      passBugs(error);
      this.#with.logger.warn("Cannot record how to stop a task at shutdown", { task: task.id, error: messageOf(error) });
    });
  }

  /** `undefined`: the task has no health check. */
  #health(task: TaskRow, { ports }: ProcessRecord): Promise<Health> | undefined {
    const check = task.spec.ContainerSpec?.Healthcheck;
    const command = healthCommand(check);
    if (check === undefined || command === undefined) return undefined;
    return this.#ask(task, ports).then((setting) => {
      const { env, ...place } = setting;
      const probe = async (timeoutMs: number, signal: AbortSignal): Promise<string | undefined> => {
        try {
          const { exitCode, timedOut, output } = await this.#with.processes.run({ command, env, place, timeoutMs, keepBytes: HEALTH_OUTPUT_BYTES, signal });
          if (exitCode === 0) return undefined;
          const said = output.kept.toString("utf8").trim();
          return timedOut ? `no answer within ${timeoutMs / 1000} s` : said || `exit code ${exitCode ?? KILLED}`;
        } catch (error) {
          return messageOf(error);
        }
      };
      return new Health({ clock: this.#with.clock, check, probe });
    });
  }

  async #ask(task: TaskRow, ports: ProcessRecord["ports"]): Promise<Setting> {
    return this.#setting(task, expanded(task, await this.#with.node()), ports);
  }

  /** Does something while a process lives, and looks after its output. Rejects with `unavailable` when the signal is given. */
  async #while<T>(
    task: TaskRow,
    { record, signal }: { readonly record: ProcessRecord; readonly signal: AbortSignal },
    run: (over: AbortSignal) => Promise<T> | undefined,
  ): Promise<T | undefined> {
    const over = new AbortController();
    const end = (): void => over.abort();
    signal.addEventListener("abort", end, { once: true });
    if (signal.aborted) end();
    const keeping = this.#keepOutput(task.id, over.signal);
    try {
      const running = run(over.signal);
      const result = running === undefined ? undefined : await Promise.race([running, this.#with.detached.ended(record, over.signal).then(() => undefined)]);
      if (signal.aborted) throw new KvorumError("unavailable", "No one is waiting for the process any more");
      return result;
    } finally {
      end();
      signal.removeEventListener("abort", end);
      await keeping;
    }
  }

  /** Timestamps and rotates a task's output until the signal aborts, and once more after that. */
  async #keepOutput(taskId: string, signal: AbortSignal): Promise<void> {
    try {
      await this.#output(taskId).keep(signal);
    } catch (error) {
      passBugs(error);
      this.#with.logger.warn("Cannot limit the size of a task's output", { task: taskId, error: messageOf(error) });
    }
  }

  /** Sends the task's stop signal, and waits for at most its grace period. */
  async #end(task: TaskRow, record: ProcessRecord): Promise<void> {
    const { detached, clock } = this.#with;
    const { signal, graceMs } = stopPolicyOf(task);
    if (record.fault !== "") await this.#folder(task.id).write(record);
    const deadline = new AbortController();
    using _timer = clock.after(graceMs, () => deadline.abort());
    const keeping = this.#keepOutput(task.id, deadline.signal);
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
  async #clear(taskId: string, record: ProcessRecord): Promise<void> {
    const { detached, limitedGroups, taskFiles, logger } = this.#with;
    const supervised = this.#supervised(taskId, record);
    await limitedGroups.remove(taskId);
    const survivors = await detached.killTree(supervised);
    if (survivors.length > 0) {
      logger.warn("Cannot kill some processes of a task", { task: taskId, pids: survivors.join(" ") });
      const { pid } = await detached.outcome(supervised.folder);
      if (survivors.includes(pid)) throw new KvorumError("unavailable", `Process ${pid} has not exited after SIGKILL`);
    }
    await Promise.all([taskFiles.remove(taskId), this.#keepOutput(taskId, AbortSignal.abort())]);
    this.#ports.release(record.ports);
  }

  #supervised(id: string, record: ProcessRecord): SupervisedTask {
    return { ...record, id, folder: this.#folder(id).path };
  }

  async #facts(task: TaskRow, record: ProcessRecord): Promise<Facts> {
    const { detached } = this.#with;
    const same = { containerId: "", ports: record.ports, address: "", hasHealthCheck: healthCommand(task.spec.ContainerSpec?.Healthcheck) !== undefined };
    const { pid, exitCode } = await detached.outcome(this.#folder(task.id).path);
    if (exitCode === undefined && (await detached.isAlive(record))) return { ...same, pid, exitCode: 0 };
    // Nobody has noted how it ended: it was killed with everything around it, or the machine went down.
    return { ...same, pid: 0, exitCode: exitCode ?? KILLED };
  }

  #output(taskId: string): Output {
    const { clock, growingFiles: files } = this.#with;
    const output = this.#outputs.get(taskId) ?? new Output({ clock, files, folder: this.#folder(taskId).path });
    this.#outputs.set(taskId, output);
    return output;
  }

  #folder(taskId: string): TaskFolder {
    return new TaskFolder(this.#with.files, this.#with.folder, taskId);
  }
}

function stopPolicyOf({ spec }: TaskRow): { readonly signal: string; readonly graceMs: number } {
  const { StopSignal: signal, StopGracePeriod: graceNs } = spec.ContainerSpec ?? {};
  return { signal: signal || "SIGTERM", graceMs: graceNs === undefined ? STOP_GRACE_MS : graceNs / 1e6 };
}

function restrictionsOf(spec: ContainerSpec): ProcessRestrictions | undefined {
  const { Ulimits: limits = [], CapabilityAdd: capabilityAdd = [], CapabilityDrop: capabilityDrop = [] } = spec;
  const ulimits = limits.filter(isProcessUlimit).map(({ Name: name, Soft: soft, Hard: hard }) => ({ name, soft, hard }));
  return ulimits.length + capabilityAdd.length + capabilityDrop.length === 0 ? undefined : { ulimits, capabilityAdd, capabilityDrop };
}

/** Secrets and configs lie apart, each at the place that it asks for, never above. */
function fileOf({ kind, target }: Payload): string {
  const parts = target.split("/").filter((part) => part !== "" && part !== "." && part !== "..");
  return `${kind}s/${parts.join("/")}`;
}
