import { sleepUnlessAborted } from "../../../../lib/platform/index.ts";
import { crashOnBug } from "../../../../lib/util/assert.ts";
import { createChildAbortController } from "../../../../lib/util/async/abort.ts";
import { Backoff, getBackoffMs } from "../../../../lib/util/async/backoff.ts";
import { deepEqual } from "../../../../lib/util/deep-equal.ts";
import {
  type Explanation,
  encodeMessage,
  explain,
  explainError,
  getTraits,
  readMessage,
} from "../../../../model/index.ts";
import {
  type ContainerExit,
  type ContainerRole,
  type ContainerSpec,
  type ContainerStatus,
  getContainerName,
  getContainerView,
  getStopGraceMs,
  getTaskView,
  isComposeTask,
  START_FAILED_EXIT_CODE,
  type TaskRestart,
  withStopGrace,
} from "../../../../model/workload/index.ts";
import { isTransient, StartDeferredError } from "../errors.ts";
import type { HostShutdownTracker } from "../host-shutdown.ts";
import type {
  AwaitingHealthListener,
  ContainerAssignment,
  ContainerAttempt,
  TaskDriver,
  TaskExit,
  TaskRuntimeInfo,
} from "../interfaces.ts";
import {
  CONTAINER_CREATE_RETRY_MAX_MS,
  CONTAINER_CREATE_RETRY_MIN_MS,
  MIN_STOP_GRACE_MS,
  RESTART_BACKOFF_MAX_MS,
  RESTART_BACKOFF_MIN_MS,
  RESTART_BACKOFF_RESET_MS,
} from "../limits.ts";
import type { ContainerActionDeps } from "./actions.ts";
import { readExitOutput } from "./exit-output.ts";
import { monitorContainer, runHooks } from "./probes.ts";
import type { ContainerRecord } from "./record.ts";

/** The operations and settings that the task supervisor provides to each container supervisor. */
export interface ContainerSupervisorDeps extends ContainerActionDeps {
  readonly driver: TaskDriver;
  readonly hostShutdown: Pick<HostShutdownTracker, "assertRunning" | "explain">;
  readonly restart: TaskRestart;
  /** Builds the assignment for one run of a container from the task's latest assignment. */
  getWork(run: Pick<ContainerAttempt, "name" | "number" | "spec">): ContainerAssignment;
  /** Creates a run's container in the current sandbox, retrying if the task allows it. */
  create(container: ContainerSupervisor, signal: AbortSignal): Promise<void>;
  readonly onAwaitingHealth: AwaitingHealthListener;
  onChange(): void;
  /** Resolves when the condition holds after a change to the task, or when the signal aborts. */
  waitUntil(condition: () => boolean, signal: AbortSignal): Promise<undefined>;
  /** Resolves once the current records are on disk. */
  save(): Promise<void>;
}

/** Runs one container of a task: starts it, probes it, and restarts it in place. */
export class ContainerSupervisor {
  readonly role: ContainerRole;
  readonly spec: ContainerSpec;
  /** The process ID of the current run, if this agent started it. */
  pid = 0;
  exposedPort: number | undefined;
  readonly #host: ContainerSupervisorDeps;
  #status: ContainerStatus;
  #shortRuns = 0;
  readonly #deferralBackoff = new Backoff(
    CONTAINER_CREATE_RETRY_MIN_MS,
    CONTAINER_CREATE_RETRY_MAX_MS,
  );
  /** Whether an earlier run of the agent started the current run. */
  #isInherited = false;

  constructor(spec: ContainerSpec, role: ContainerRole, host: ContainerSupervisorDeps) {
    this.spec = spec;
    this.role = role;
    this.#host = host;
    this.#status = {
      name: getContainerName(spec),
      state: "waiting",
      containerId: "",
      started: false,
      ready: false,
      restarts: 0,
    };
  }

  get status(): ContainerStatus {
    return this.#status;
  }

  get record(): ContainerRecord {
    return { status: this.#status, shortRuns: this.#shortRuns };
  }

  /**
   * The assignment for the container's current run, or for its next run if the container is waiting
   * to start.
   */
  get work(): ContainerAssignment {
    const { state, restarts, lastExit } = this.#status;
    return this.#getWork(state === "waiting" && lastExit !== undefined ? restarts + 1 : restarts);
  }

  restore({ status, shortRuns }: ContainerRecord): void {
    this.#status = status;
    this.#shortRuns = shortRuns;
    this.#isInherited = status.state === "running";
  }

  /** Reports why the container is waiting. */
  setWaiting(reason: ContainerStatus["reason"], message?: Explanation): void {
    this.#update({ state: "waiting", reason, message, started: false, ready: false });
  }

  /**
   * Runs the container until it has exited and will not restart. After an abort, another call
   * continues from the current state.
   */
  async run(signal: AbortSignal): Promise<void> {
    while (this.#status.state !== "exited") {
      signal.throwIfAborted();
      if (this.#status.state === "waiting") await this.#start(signal);
      else
        await this.#finishRun(
          await this.#explain(await this.#waitForExit(signal)),
          this.#host.restart,
        );
      await this.#host.save();
    }
  }

  /**
   * Stops the current run. `since` is when its grace period began, on the monotonic clock.
   * `restart` decides whether the container will run again.
   */
  async stop(since: number, restart?: TaskRestart): Promise<void> {
    const { state } = this.#status;
    if (state === "exited") return;
    const info = await this.#terminate(since);
    if (info === undefined && state === "waiting") return;
    if (state === "waiting") this.#setRunning(info);
    // Only the driver can tell whether a container that lost its sandbox ended with its engine.
    const exit =
      info === undefined || restart !== undefined
        ? await this.#host.driver.ended(this.work, NEVER_ABORTED)
        : { info, error: undefined };
    const mayBeShutdown = this.#isInherited || restart?.kind === "in-place";
    await this.#finishRun(mayBeShutdown ? await this.#explain(exit) : exit, restart);
  }

  async #finishRun(exit: TaskExit, restart: TaskRestart | undefined): Promise<void> {
    const output = await readExitOutput(this.work, exit.info.exitCode ?? 0, this.#host);
    this.#recordExit({ ...exit, output }, restart);
  }

  #explain(exit: TaskExit): Promise<TaskExit> {
    return this.#host.hostShutdown.explain(exit, this.#isInherited);
  }

  async #start(signal: AbortSignal): Promise<void> {
    const { driver, clock, restart } = this.#host;
    await sleepUnlessAborted(clock, this.#getBackoffLeftMs(), signal);
    signal.throwIfAborted();
    this.#host.hostShutdown.assertRunning();
    await this.#host.create(this, signal);
    const { number } = this.work.run;
    // Keep the previous run, so that its logs remain readable.
    if (number >= 2) await driver.removeRun(this.#getWork(number - 2));
    try {
      const onAwaitingHealth = this.role === "regular" ? this.#host.onAwaitingHealth : undefined;
      const info = await driver.start(this.work, signal, onAwaitingHealth);
      if (info === undefined) {
        // The run must not be monitored, because that would mark it as ready.
        const exit = await driver.ended(this.work, signal);
        this.#setRunning(exit.info);
        return await this.#finishRun(await this.#explain(exit), restart);
      }
      this.pid = info.pid;
      this.exposedPort = info.exposedPort;
      this.#setRunning(info);
    } catch (error) {
      crashOnBug(error);
      if (signal.aborted || isTransient(error)) throw error;
      const message = explainError(error);
      if (error instanceof StartDeferredError) {
        this.setWaiting(error.reason, message);
        await sleepUnlessAborted(clock, this.#deferralBackoff.nextMs(), signal);
        return;
      }
      // The driver has created the container, whose IDs the status should still show.
      this.#setRunning(await driver.describe?.(this.work));
      this.#recordExit({ info: { exitCode: START_FAILED_EXIT_CODE }, error: message }, restart);
      if (this.#status.state === "waiting") this.setWaiting("start-failed", message);
    }
  }

  #setRunning(info: TaskRuntimeInfo | undefined): void {
    this.#isInherited = false;
    this.#update({
      state: "running",
      reason: undefined,
      message: undefined,
      containerId: info?.containerId ?? "",
      imageId: info?.imageId || undefined,
      restarts: this.work.run.number,
      startedAt: this.#host.clock.wall(),
    });
  }

  /** Waits for the current run to exit, and stops it if a probe or hook fails. */
  async #waitForExit(signal: AbortSignal): Promise<TaskExit> {
    const { driver, clock } = this.#host;
    using watching = createChildAbortController(signal);
    const ended = driver.ended(this.work, watching.signal, (reason) =>
      this.#reportImpairment(reason),
    );
    const failed = this.#monitor(watching.signal).then<Explanation | TaskExit>(
      (reason) => reason ?? ended,
    );
    const result = await Promise.race([ended, failed]).finally(() => watching.abort());
    if ("info" in result) return result;
    await Promise.allSettled([ended]);
    signal.throwIfAborted();
    this.#update({ ready: false, message: result });
    await this.#terminate(clock.now());
    return { ...(await driver.ended(this.work, signal)), error: result };
  }

  #reportImpairment(reason: Explanation | undefined): void {
    // A readiness probe decides for itself, and owns the message.
    if (getContainerView(this.spec).readiness !== undefined) return;
    const current = readMessage(this.#status);
    const isImpaired = getTraits(current).isPause || current?.Code === "health-check-fails";
    if (reason?.Code === (isImpaired ? current?.Code : undefined)) return;
    this.#update({
      ready: reason === undefined && this.#status.started && this.role !== "init",
      message: reason,
    });
  }

  #monitor(signal: AbortSignal): Promise<Explanation | undefined> {
    const needsProbe = getContainerView(this.spec).readiness !== undefined;
    const saveUpdate = (fields: StatusFields): void => {
      if (this.#update(fields)) void this.#host.save();
    };
    const onReadiness = (failure: string | undefined): void => {
      // Report only the first of consecutive readiness failures. The message may differ on each
      // attempt, which would cause a status update every time.
      if (failure !== undefined && this.#status.message !== undefined) return;
      const message =
        failure === undefined ? undefined : explain("readiness-failed", { text: failure });
      saveUpdate({ ready: failure === undefined, message });
    };
    return monitorContainer(
      {
        ...this.#host,
        work: this.work,
        startedAt: this.#status.startedAt ?? 0,
        hasStarted: this.#status.started,
        onStarted: () => saveUpdate({ started: true, ready: !needsProbe && this.role !== "init" }),
        onReadiness,
      },
      signal,
    );
  }

  /**
   * Runs the pre-stop hooks and stops the container. Both share the grace period, which a user can
   * shorten in the meantime.
   */
  async #terminate(since: number, runsHooks = true): ReturnType<TaskDriver["stop"]> {
    const { driver, clock, waitUntil } = this.#host;
    const { work } = this;
    const graceMs = this.#getGraceMs();
    const getLeftMs = (): number => since + graceMs - clock.now();
    const attempt = new AbortController();
    const stop = async (): ReturnType<TaskDriver["stop"]> => {
      if (runsHooks && this.#status.state === "running") {
        // A failed hook does not prevent the stop.
        const limits = { timeoutMs: getLeftMs(), signal: attempt.signal };
        await runHooks(getContainerView(this.spec).preStop, work, { ...this.#host, ...limits });
      }
      if (attempt.signal.aborted) return undefined;
      const leftMs = Math.max(getLeftMs(), Math.min(graceMs, MIN_STOP_GRACE_MS));
      const overrides = work.task.stopGraceMs !== undefined && !isComposeTask(work.task);
      const task = overrides ? { ...work.task, stopGraceMs: leftMs } : work.task;
      return driver.stop({
        ...work,
        task,
        run: { ...work.run, spec: withStopGrace(this.spec, leftMs) },
      });
    };
    const shortened = waitUntil(() => this.#getGraceMs() < graceMs, attempt.signal);
    const stopped = await Promise.race([stop().then((info) => ({ info })), shortened]).finally(() =>
      attempt.abort(),
    );
    return stopped === undefined ? this.#terminate(since, false) : stopped.info;
  }

  #getGraceMs(): number {
    const { task } = this.work;
    // The timeout of `compose stop` does not limit the hooks, so only the driver applies it.
    const requested = isComposeTask(task) ? undefined : task.stopGraceMs;
    return (
      requested ??
      getContainerView(this.spec).stopGraceMs ??
      getStopGraceMs(getTaskView(task.spec).main)
    );
  }

  #recordExit({ info, error, output }: RunExit, restart: TaskRestart | undefined): void {
    const finishedAt = this.#host.clock.wall();
    const lastExit: ContainerExit = {
      code: info.exitCode ?? 0,
      startedAt: this.#status.startedAt ?? finishedAt,
      finishedAt,
      ...(info.outOfMemory === true && { outOfMemory: true }),
      ...(error && encodeMessage(error)),
      ...(output && { output }),
    };
    const wasStable = finishedAt - lastExit.startedAt >= RESTART_BACKOFF_RESET_MS;
    const { stoppedBy } = getTraits(error);
    const wasInterrupted = stoppedBy === "engine" || stoppedBy === "node";
    this.#shortRuns = wasStable || wasInterrupted ? 1 : this.#shortRuns + 1;
    const willRestart = shouldRestart(this.role, restart, lastExit);
    const waitReason = this.#shortRuns > 1 ? "backoff" : "creating";
    this.#update({
      state: willRestart ? "waiting" : "exited",
      reason: willRestart ? waitReason : undefined,
      message: undefined,
      started: false,
      ready: this.role === "init" && !isFailedContainerExit(lastExit),
      lastExit,
    });
  }

  /** The first restart is immediate. The delay then doubles with each short run. */
  #getBackoffLeftMs(): number {
    const { lastExit } = this.#status;
    if (lastExit === undefined || this.#shortRuns < 2) return 0;
    const delayMs = getBackoffMs(
      this.#shortRuns - 2,
      RESTART_BACKOFF_MIN_MS,
      RESTART_BACKOFF_MAX_MS,
    );
    return Math.max(0, Math.min(delayMs, lastExit.finishedAt + delayMs - this.#host.clock.wall()));
  }

  #getWork(number: number): ContainerAssignment {
    return this.#host.getWork({ name: this.#status.name, number, spec: this.spec });
  }

  /** Sets status fields, or removes those that are `undefined`. Returns whether any changed. */
  #update(fields: StatusFields): boolean {
    const cleared = "message" in fields && { message: undefined, messageCode: undefined };
    const message = fields.message ? encodeMessage(fields.message) : cleared;
    const merged = Object.entries({ ...this.#status, ...fields, ...message });
    const status = Object.fromEntries(merged.filter(([, value]) => value !== undefined));
    if (deepEqual(status, this.#status)) return false;
    this.#status = status as unknown as ContainerStatus;
    this.#host.onChange();
    return true;
  }
}

type StatusFields = {
  readonly [K in keyof ContainerStatus]?:
    | (K extends "message" ? Explanation : ContainerStatus[K])
    | undefined;
};

interface RunExit {
  readonly info: Pick<TaskExit["info"], "exitCode" | "outOfMemory">;
  readonly error: Explanation | undefined;
  readonly output?: string;
}

const NEVER_ABORTED = new AbortController().signal;

/**
 * Reports whether a container's exit is a failure. If Kvorum had to stop the container, the exit is
 * a failure regardless of the exit code.
 */
export function isFailedContainerExit({ code, message }: ContainerExit): boolean {
  return code !== 0 || message !== undefined;
}

function shouldRestart(
  role: ContainerRole,
  restart: TaskRestart | undefined,
  exit: ContainerExit,
): boolean {
  if (restart?.kind !== "in-place") return false;
  if (role === "background") return true;
  if (restart.condition === "never") return false;
  return isFailedContainerExit(exit) || (restart.condition === "always" && role === "regular");
}
