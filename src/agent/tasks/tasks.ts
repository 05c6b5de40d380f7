import { type Clock, type Logger, sleepUnlessAborted } from "../../lib/platform/index.ts";
import { raceWithAbortSignal } from "../../lib/util/abort.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { deepEqual } from "../../lib/util/deep-equal.ts";
import { getErrorMessage } from "../../lib/util/errors.ts";
import type { Scope } from "../../lib/util/scope.ts";
import {
  getTaskDependencyIds,
  type NodeAssignments,
  type TaskRow,
  type TaskStatus,
  type VolumeRow,
} from "../../model/index.ts";
import { TaskController } from "./controller.ts";
import { isTransient } from "./errors.ts";
import type {
  TaskAssignment,
  TaskDispatcherClient,
  TaskDriver,
  TaskLifecycle,
  TaskRegistrar,
} from "./interfaces.ts";
import { RECONCILE_INTERVAL_MS, RETRY_MAX_MS, RETRY_MIN_MS } from "./limits.ts";
import type { TaskStatusReporter } from "./reporter.ts";
import { isLaterTaskState, isShutdownDesired, isTerminalTaskState } from "./steps.ts";
import type { TaskRecordStore } from "./supervisor/record.ts";
import type { VolumeRemover } from "./volume-remover.ts";

export interface TaskManagerOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly port: TaskDispatcherClient;
  readonly registrations: TaskRegistrar;
  readonly reporter: TaskStatusReporter;
  readonly drivers: readonly TaskDriver[];
  /** Returns the driver that runs a task. */
  getDriver(task: TaskRow): TaskDriver;
  /**
   * Returns the object that runs the task: a `TaskSupervisor` for a supervised task, and otherwise
   * the task's driver.
   */
  createLifecycle(work: TaskAssignment): TaskLifecycle;
  readonly records: Pick<TaskRecordStore, "prune">;
  readonly volumeRemover: Pick<VolumeRemover, "sweep">;
}

interface Running {
  readonly controller: TaskController;
  readonly ended: Promise<void>;
}

/**
 * Runs the tasks assigned to this node. When its scope closes, it detaches from the tasks and
 * leaves them running.
 */
export class TaskManager {
  readonly #options: TaskManagerOptions;
  readonly #scope: Scope;
  readonly #running = new Map<string, Running>();
  /** Tasks that are no longer assigned and are being cleaned up. */
  readonly #removing = new Map<string, TaskController>();
  #usedNetworks: ReadonlySet<string> = new Set();
  /**
   * In-flight reconciliations, keyed by driver so that a hung driver does not block the other
   * drivers.
   */
  readonly #reconciling = new Map<TaskDriver, Promise<void>>();
  #volumes: readonly VolumeRow[] = [];
  #hasAssignments = false;
  #ending = false;

  constructor(scope: Scope, options: TaskManagerOptions) {
    this.#options = options;
    this.#scope = scope;
    scope.spawn("assignments", (signal) => this.#watchAssignments(signal));
    scope.spawn("task reconciliation", async (signal) => {
      while (!signal.aborted) {
        await sleepUnlessAborted(options.clock, RECONCILE_INTERVAL_MS, signal);
        this.reconcile();
      }
    });
    scope.defer(() => this.#detachAll());
  }

  /**
   * Stops and removes all tasks, and prevents new tasks from starting. If the engine is
   * unavailable, its containers are left for a later reconciliation to remove. Call this before the
   * scope closes. Returns whether everything was removed.
   */
  async removeAll(): Promise<boolean> {
    this.#ending = true;
    this.#usedNetworks = new Set();
    await Promise.all([...this.#running.keys()].map((id) => this.#remove(id)));
    const results = await Promise.all(
      this.#options.drivers.map((driver) =>
        this.#retry("remove tasks", () => this.#reconcileDriver(driver)),
      ),
    );
    return results.every((isDone) => isDone);
  }

  /**
   * Starts reconciling each driver's tasks with the assignments. Does nothing until the first
   * assignments arrive.
   */
  reconcile(): void {
    if (!(this.#hasAssignments || this.#ending) || this.#scope.closed) return;
    const onError = (error: unknown): void => this.#logFailure("reconcile tasks", error);
    for (const { controller } of this.#running.values()) controller.checkDriver().catch(onError);
    this.#options.records
      .prune((id) => this.#running.has(id) || this.#removing.has(id))
      .catch(onError);
    this.#removeVolumes();
    for (const driver of this.#options.drivers) {
      if (this.#reconciling.has(driver)) continue;
      const done = this.#reconcileDriver(driver).catch(onError);
      this.#reconciling.set(
        driver,
        done.finally(() => this.#reconciling.delete(driver)),
      );
    }
  }

  /** Whether no task is running or starting. False until the first assignments have arrived. */
  get idle(): boolean {
    return (
      this.#hasAssignments &&
      [...this.#running.values()].every(({ controller }) =>
        isTerminalTaskState(controller.status.state),
      )
    );
  }

  /** Returns all tasks on this node, running or not. */
  all(): readonly TaskRow[] {
    return [...this.#running.values()].map(({ controller }) => controller.work.task);
  }

  /** Returns the assignment and latest status of every task that has not ended. */
  listLive(): readonly Pick<TaskController, "work" | "status">[] {
    return [...this.#running.values()]
      .map(({ controller }) => controller)
      .filter(({ status }) => !isTerminalTaskState(status.state));
  }

  /** Returns a task's assignment and its latest status, which the servers may not have yet. */
  find(taskId: string): Pick<TaskController, "work" | "status"> | undefined {
    return this.#running.get(taskId)?.controller;
  }

  async #watchAssignments(signal: AbortSignal): Promise<void> {
    const { port, logger, clock } = this.#options;
    let index = 0;
    for (let waitMs = RETRY_MIN_MS; !signal.aborted; ) {
      try {
        const { value, meta } = await port.assignments(index, signal);
        if (signal.aborted) return;
        waitMs = RETRY_MIN_MS;
        const delta = value.delta?.since === index ? value.delta : undefined;
        index = meta.index < index ? 0 : meta.index;
        if (value.node === undefined) {
          // The servers do not know this node. Keep the tasks running, because the node may be
          // readmitted soon.
          await sleepUnlessAborted(clock, RETRY_MAX_MS, signal);
          continue;
        }
        const isFirst = !this.#hasAssignments;
        this.#applyAssignments(value, delta);
        if (isFirst) this.reconcile();
      } catch (error) {
        if (signal.aborted) return;
        logger.debug("Failed to fetch task assignments; retrying", {
          error: getErrorMessage(error),
        });
        await sleepUnlessAborted(clock, waitMs, signal);
        waitMs = Math.min(2 * waitMs, RETRY_MAX_MS);
      }
    }
  }

  /**
   * Applies new assignments and removes the tasks that they omit. `delta` holds the changes since
   * the previous assignments, if known.
   */
  #applyAssignments(
    { tasks, secrets, configs, networks, volumes = [] }: NodeAssignments,
    delta: NodeAssignments["delta"],
  ): void {
    const assigned = { secrets, configs, networks, volumes };
    for (const task of delta?.tasks ?? tasks) {
      const known = this.#running.get(task.id);
      if (known === undefined) this.#startTask({ task, assigned });
      else {
        known.controller.update({ task, assigned });
        // Resend the status, since a report may have been lost in a leader change.
        if (
          isUnreported(known.controller.status, task.status) &&
          !this.#options.reporter.hasPending(task.id)
        )
          this.#options.reporter.status(task.id, known.controller.status);
      }
    }
    for (const id of delta?.removed ?? this.#listUnassigned(tasks)) void this.#remove(id);
    this.#hasAssignments = true;
    if (delta === undefined || networks.length + this.#usedNetworks.size > 0)
      this.#usedNetworks = getTaskDependencyIds(tasks).networks;
    this.#keepNetworks();
    this.#volumes = volumes;
    this.#removeVolumes();
  }

  #removeVolumes(): void {
    const isInUse = (id: string): boolean =>
      [
        ...this.#removing.values(),
        ...[...this.#running.values()].map((one) => one.controller),
      ].some(
        ({ work, status }) =>
          !isTerminalTaskState(status.state) &&
          work.task.volumes?.some(({ volumeId }) => volumeId === id),
      );
    this.#options.volumeRemover.sweep(this.#volumes, isInUse);
  }

  #listUnassigned(tasks: readonly TaskRow[]): readonly string[] {
    const wanted = new Set(tasks.map(({ id }) => id));
    return [...this.#running.keys()].filter((id) => !wanted.has(id));
  }

  #keepNetworks(): void {
    for (const driver of this.#options.drivers) {
      driver.keepNetworks(this.#usedNetworks).catch((error: unknown) => {
        crashOnBug(error);
        if (!isTransient(error))
          this.#options.logger.warn("Cannot remove a network", { error: getErrorMessage(error) });
      });
    }
  }

  #startTask(work: TaskAssignment): void {
    const { id } = work.task;
    if (this.#ending || this.#removing.has(id)) return;
    const { clock, logger, registrations } = this.#options;
    const driver = this.#options.getDriver(work.task);
    const onStatus = (status: TaskStatus): void => this.#options.reporter.status(id, status);
    const waitForSlot = (signal: AbortSignal): Promise<void> =>
      this.#waitForSlot(work.task, driver, signal);
    const controller = new TaskController(work, {
      clock,
      logger,
      registrations,
      driver: this.#options.createLifecycle(work),
      onStatus,
      waitForSlot,
      isInherited: !this.#hasAssignments,
    });
    const ended = controller.run().catch((error: unknown) => {
      crashOnBug(error);
      logger.error("Stopped watching a task", { task: id, error: getErrorMessage(error) });
    });
    this.#running.set(id, { controller, ended });
  }

  /**
   * Waits for old tasks in the same slot to stop. The planner does not know about these tasks if a
   * snapshot restore erased them, an earlier agent process left them, or their service was removed
   * and recreated.
   */
  async #waitForSlot(task: TaskRow, driver: TaskDriver, signal: AbortSignal): Promise<void> {
    // Let the caller finish applying the assignments that contain this task.
    await Promise.resolve();
    await raceWithAbortSignal(this.#reconciling.get(driver) ?? Promise.resolve(), signal);
    const occupiesSlot = ({ isLive, work }: TaskController): boolean =>
      isLive && work.task.slot === task.slot && work.task.serviceName === task.serviceName;
    const isOfRemovedService = ({ controller }: Running): boolean =>
      controller.work.task.serviceId !== task.serviceId &&
      isShutdownDesired(controller.work.task.desiredState) &&
      occupiesSlot(controller);
    while (
      [...this.#removing.values()].some(occupiesSlot) ||
      [...this.#running.values()].some(isOfRemovedService)
    ) {
      await sleepUnlessAborted(this.#options.clock, RETRY_MIN_MS, signal);
      signal.throwIfAborted();
    }
  }

  async #remove(id: string): Promise<void> {
    const running = this.#running.get(id);
    if (running === undefined) return;
    this.#running.delete(id);
    this.#removing.set(id, running.controller);
    running.controller.detach();
    await running.ended;
    await this.#retry(`remove task ${id}`, () => running.controller.remove());
    this.#options.reporter.forget(id);
    this.#removing.delete(id);
    this.#keepNetworks(); // Remove any network that only this task used.
    this.#removeVolumes();
  }

  async #reconcileDriver(driver: TaskDriver): Promise<void> {
    const controllers = [...this.#running.values()].map(({ controller }) => controller);
    await driver.reconcile?.(
      controllers
        .filter(({ status }) => isTerminalTaskState(status.state))
        .map(({ work }) => work.task),
    );
    await this.#removeUnassigned(driver);
  }

  /** Removes leftover tasks, such as those of an earlier run of the agent, and their networks. */
  async #removeUnassigned(driver: TaskDriver): Promise<void> {
    const unassigned = (await driver.listTaskIds()).filter(
      (id) => !this.#running.has(id) && !this.#removing.has(id),
    );
    for (const id of unassigned)
      this.#options.logger.info("Removing a task that is no longer assigned to this node", {
        task: id,
      });
    await Promise.all(unassigned.map((id) => driver.remove(id)));
    await driver.keepNetworks(this.#usedNetworks);
  }

  /**
   * Retries until `run` succeeds, and returns `true`. Returns `false` if it gives up because the
   * agent is stopping or leaving the cluster.
   */
  async #retry(action: string, run: () => Promise<void>): Promise<boolean> {
    for (let waitMs = RETRY_MIN_MS; ; waitMs = Math.min(2 * waitMs, RETRY_MAX_MS)) {
      try {
        await run();
        return true;
      } catch (error) {
        if (this.#scope.closed) return false;
        this.#logFailure(action, error);
        if (this.#ending && (isTransient(error) || waitMs === RETRY_MAX_MS)) return false;
        await sleepUnlessAborted(this.#options.clock, waitMs, this.#scope.signal);
      }
    }
  }

  #logFailure(action: string, error: unknown): void {
    crashOnBug(error);
    // Log transient errors at debug level, because the engine monitor already logs the outage.
    this.#options.logger[isTransient(error) ? "debug" : "warn"](`Cannot ${action} yet`, {
      error: getErrorMessage(error),
    });
  }

  async #detachAll(): Promise<void> {
    for (const { controller } of this.#running.values()) controller.detach();
    await Promise.all([...this.#running.values()].map(({ ended }) => ended));
    await Promise.all(this.#reconciling.values());
  }
}

/** Reports whether the servers lack a task's latest state or container statuses. */
function isUnreported(local: TaskStatus, stored: TaskStatus): boolean {
  if (local.state !== stored.state) return isLaterTaskState(local.state, stored.state);
  return local.ready !== stored.ready || !deepEqual(local.containers, stored.containers);
}
