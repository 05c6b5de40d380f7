import { passBugs } from "../base/assert.ts";
import { messageOf } from "../base/errors.ts";
import type { Scope } from "../base/scope.ts";
import { type Assignments, type TaskRow, usedBy } from "../model/index.ts";
import { type Clock, type Logger, pause } from "../platform/index.ts";
import { TaskController } from "./controller.ts";
import { isPassing } from "./fault.ts";
import { RETRY_MAX_MS, RETRY_MIN_MS } from "./limits.ts";
import type { Driver, Registrations, RunnerPort, Work } from "./ports.ts";
import type { Reporter } from "./reporter.ts";
import { isFinal, isPast } from "./steps.ts";

export interface TasksOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly port: RunnerPort;
  readonly registrations: Registrations;
  readonly reporter: Reporter;
  readonly drivers: readonly Driver[];
  /** Which of them runs a task. */
  driverOf(task: TaskRow): Driver;
}

interface Running {
  readonly controller: TaskController;
  readonly ended: Promise<void>;
}

/** Runs what the servers give this node. When its scope closes, it lets go of the tasks, and they run on. */
export class Tasks {
  readonly #with: TasksOptions;
  readonly #scope: Scope;
  readonly #running = new Map<string, Running>();
  /** Tasks whose records are gone and whose remains are being taken away. */
  readonly #removing = new Set<string>();
  #usedNetworks: ReadonlySet<string> = new Set();
  #told = false;
  #ending = false;

  constructor(scope: Scope, options: TasksOptions) {
    this.#with = options;
    this.#scope = scope;
    scope.spawn("assignments", (signal) => this.#follow(signal));
    scope.defer(() => this.#letGo());
  }

  /** Ends all tasks and takes away what is left of them: for a node that leaves its cluster. None is begun any more. Call it before the scope closes. */
  async removeAll(): Promise<void> {
    this.#ending = true;
    this.#usedNetworks = new Set();
    await Promise.all([...this.#running.keys()].map((id) => this.#remove(id)));
    await Promise.all(this.#with.drivers.map((driver) => driver.keepNetworks(this.#usedNetworks)));
  }

  /** Whether none runs or is about to. Nobody knows before the servers have told what there is. */
  get idle(): boolean {
    return this.#told && [...this.#running.values()].every(({ controller }) => isFinal(controller.status.state));
  }

  /** Those that are here, running or not. */
  all(): readonly TaskRow[] {
    return [...this.#running.values()].map(({ controller }) => controller.work.task);
  }

  async #follow(signal: AbortSignal): Promise<void> {
    const { port, logger, clock } = this.#with;
    let index = 0;
    let strangers = true;
    for (let waitMs = RETRY_MIN_MS; !signal.aborted; ) {
      try {
        const { value, meta } = await port.assignments(index, signal);
        if (signal.aborted) return;
        waitMs = RETRY_MIN_MS;
        const delta = value.delta?.since === index ? value.delta : undefined;
        index = meta.index < index ? 0 : meta.index;
        if (value.node === undefined) {
          // Nobody says that its tasks are not wanted: the node may be about to be taken in again.
          await pause(clock, RETRY_MAX_MS, signal);
          continue;
        }
        this.#take(value, delta);
        if (strangers) for (const driver of this.#with.drivers) void this.#until("list tasks", () => this.#removeStrangers(driver));
        strangers = false;
      } catch (error) {
        if (signal.aborted) return;
        logger.debug("Cannot learn what to run yet", { error: messageOf(error) });
        await pause(clock, waitMs, signal);
        waitMs = Math.min(2 * waitMs, RETRY_MAX_MS);
      }
    }
  }

  /** What is not in the list is not wanted here. `delta` says how it differs from the last one, where that is known. */
  #take({ tasks, secrets, configs, networks }: Assignments, delta: Assignments["delta"]): void {
    const assigned = { secrets, configs, networks };
    for (const task of delta?.tasks ?? tasks) {
      const known = this.#running.get(task.id);
      if (known === undefined) this.#begin({ task, assigned });
      else {
        known.controller.update({ task, assigned });
        // A report may have been lost with the leader that took it.
        if (isPast(known.controller.status.state, task.status.state) && !this.#with.reporter.owes(task.id))
          this.#with.reporter.status(task.id, known.controller.status);
      }
    }
    for (const id of delta?.removed ?? this.#notAmong(tasks)) void this.#remove(id);
    this.#told = true;
    if (delta === undefined || networks.length + this.#usedNetworks.size > 0) this.#usedNetworks = usedBy(tasks).networks;
    this.#keepNetworks();
  }

  #notAmong(tasks: readonly TaskRow[]): readonly string[] {
    const wanted = new Set(tasks.map(({ id }) => id));
    return [...this.#running.keys()].filter((id) => !wanted.has(id));
  }

  #keepNetworks(): void {
    for (const driver of this.#with.drivers) {
      driver.keepNetworks(this.#usedNetworks).catch((error: unknown) => {
        passBugs(error);
        if (!isPassing(error)) this.#with.logger.warn("Cannot remove a network", { error: messageOf(error) });
      });
    }
  }

  #begin(work: Work): void {
    const { id } = work.task;
    if (this.#ending || this.#removing.has(id)) return;
    const { clock, logger, registrations } = this.#with;
    const driver = this.#with.driverOf(work.task);
    const controller = new TaskController(work, { clock, logger, registrations, driver, onStatus: (status) => this.#with.reporter.status(id, status) });
    const ended = controller.run().catch((error: unknown) => {
      passBugs(error);
      logger.error("Stopped watching a task", { task: id, error: messageOf(error) });
    });
    this.#running.set(id, { controller, ended });
  }

  async #remove(id: string): Promise<void> {
    const running = this.#running.get(id);
    if (running === undefined) return;
    this.#running.delete(id);
    this.#removing.add(id);
    running.controller.letGo();
    await running.ended;
    await this.#until(`remove task ${id}`, () => running.controller.remove());
    this.#with.reporter.forget(id);
    this.#removing.delete(id);
    this.#keepNetworks(); // one that it was the last to use can go now
  }

  /** What an earlier life of this agent has left, and nobody wants any more. */
  async #removeStrangers(driver: Driver): Promise<void> {
    for (const id of await driver.existing()) {
      if (this.#running.has(id) || this.#removing.has(id)) continue;
      this.#with.logger.info("Removing a task that is no longer assigned to this node", { task: id });
      void this.#until(`remove task ${id}`, () => driver.remove(id));
    }
  }

  /** Tries something until it works or the agent stops. */
  async #until(what: string, run: () => Promise<void>): Promise<void> {
    for (let waitMs = RETRY_MIN_MS; ; waitMs = Math.min(2 * waitMs, RETRY_MAX_MS)) {
      try {
        await run();
        return;
      } catch (error) {
        if (this.#scope.closed) return;
        this.#with.logger[isPassing(error) ? "debug" : "warn"](`Cannot ${what} yet`, { error: messageOf(error) });
        await pause(this.#with.clock, waitMs, this.#scope.signal);
      }
    }
  }

  async #letGo(): Promise<void> {
    for (const { controller } of this.#running.values()) controller.letGo();
    await Promise.all([...this.#running.values()].map(({ ended }) => ended));
  }
}
