import { type Clock, type Logger, pause } from "../../lib/platform/index.ts";
import { passBugs, unreachable } from "../../lib/util/assert.ts";
import { messageOf } from "../../lib/util/errors.ts";
import type { TaskState, TaskStatus } from "../../model/index.ts";
import { exitText, isPassing } from "./fault.ts";
import { instanceOf } from "./instance.ts";
import { DEREGISTER_PATIENCE_MS, RETRY_MAX_MS, RETRY_MIN_MS } from "./limits.ts";
import type { Driver, Ending, Facts, Registrations, Work } from "./ports.ts";
import { type DriverStep, isFinal, isUnwanted, nextStep } from "./steps.ts";

export interface ControllerOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly driver: Driver;
  readonly registrations: Registrations;
  /** Whether an earlier run of the agent may have got further than the task's status shows. */
  readonly isInherited: boolean;
  /** Resolves when no task that the servers have dropped occupies this task's slot any more. */
  waitForSlot?(signal: AbortSignal): Promise<void>;
  /** Gets every new status. */
  onStatus(status: TaskStatus): void;
}

const INTERRUPTED = new DOMException("The step is no longer wanted", "AbortError");

/** Takes one task through its states, one step at a time. Nothing that happens to it holds up another one. */
export class TaskController {
  readonly #with: ControllerOptions;
  #work: Work;
  #status: TaskStatus;
  /** Ends the step that is under way. Steps share one until it is used. */
  #step: AbortController | undefined;
  #isLetGo = false;
  #isStopped = false;
  #changed: () => void = () => undefined;
  #registered = false;
  /** Registrations survive a restart of the agent, so a task can have one before `#register`. */
  #mayBeInCatalog: boolean;
  #mayHaveStarted: boolean;
  #lostReason: string | undefined;
  #retryMs = RETRY_MIN_MS;

  constructor(work: Work, options: ControllerOptions) {
    this.#with = options;
    this.#work = work;
    this.#status = work.task.status;
    this.#mayBeInCatalog = this.#status.state === "running";
    this.#mayHaveStarted = options.isInherited;
  }

  get work(): Work {
    return this.#work;
  }

  get status(): TaskStatus {
    return this.#status;
  }

  /** Whether the task may be running on this node. */
  get isLive(): boolean {
    return this.#mayHaveStarted && !this.#isStopped && !isFinal(this.#status.state);
  }

  /** Takes what the servers say of the task now. */
  update(work: Work): void {
    const before = this.#work.task.desiredState;
    this.#work = work;
    if (before === work.task.desiredState) return;
    if (isUnwanted(work.task.desiredState)) this.#interrupt();
    this.#changed();
  }

  /**
   * Withdraws a running task from the catalog while its driver cannot observe it, and shows that in
   * its status. When the driver recovers, the task is inspected and registered again.
   */
  async checkDriver(): Promise<void> {
    const { lostReason } = this.#with.driver;
    if (lostReason === this.#lostReason || this.#status.state !== "running") return;
    this.#lostReason = lostReason;
    if (lostReason === undefined) return this.#interrupt();
    this.#move("running", { error: `state unknown: ${lostReason}` });
    await this.#deregister();
  }

  /** Goes on until `letGo`. */
  async run(): Promise<void> {
    while (!this.#isLetGo) {
      const step = nextStep(this.#status.state, this.#work.task.desiredState);
      switch (step.kind) {
        case "move":
          this.#move(step.to, { message: step.message });
          break;
        case "work":
          await this.#take(step.work);
          break;
        case "rest":
          await new Promise<void>((resolve) => (this.#changed = resolve));
          break;
        default:
          unreachable(step);
      }
    }
  }

  /** Ends `run`. What runs keeps running. */
  letGo(): void {
    this.#isLetGo = true;
    this.#interrupt();
    this.#changed();
  }

  /** Ends the task, whatever its state, and removes what is left of it. Only after `run` has ended. */
  async remove(): Promise<void> {
    await (isFinal(this.#status.state) ? this.#deregister() : this.#retire());
    if (!isFinal(this.#status.state)) await this.#with.driver.stop(this.#work);
    this.#isStopped = true;
    await this.#with.driver.remove(this.#work.task.id);
  }

  #interrupt(): void {
    this.#step?.abort(INTERRUPTED);
    this.#step = undefined;
  }

  async #take(work: DriverStep): Promise<void> {
    this.#step ??= new AbortController();
    const { signal } = this.#step;
    try {
      await this.#do(work, signal);
      this.#retryMs = RETRY_MIN_MS;
    } catch (error) {
      if (signal.aborted) return; // another step is due, or the agent stops
      // What cannot be stopped runs on, so nobody may take it for ended.
      if (work === "stop" || isPassing(error)) await this.#later(error, signal);
      else await this.#fail(error);
    }
  }

  async #do(kind: DriverStep, signal: AbortSignal): Promise<void> {
    const { driver } = this.#with;
    const work = this.#work;
    switch (kind) {
      case "prepare":
        await driver.prepare(work, signal);
        this.#move("ready", { message: "prepared" });
        return;
      case "start": {
        await this.#with.waitForSlot?.(signal);
        this.#mayHaveStarted = true;
        const facts = await driver.start(work, signal);
        if (facts === undefined) return this.#finish(await driver.ended(work, signal));
        this.#register(facts);
        this.#move("running", { message: "started", facts });
        return;
      }
      case "await-end": {
        const facts = this.#registered ? undefined : await driver.start(work, signal); // it runs since an earlier life of this agent
        if (facts !== undefined) this.#register(facts);
        if (facts !== undefined && this.#status.error !== "") this.#move("running", { facts });
        return this.#finish(await driver.ended(work, signal));
      }
      case "stop": {
        await this.#retire();
        const facts = await driver.stop(work).catch((error: unknown) => {
          // A task that never started needs no engine to stop, so its replacement need not wait.
          if (this.#mayHaveStarted || !isPassing(error)) throw error;
          return undefined;
        });
        this.#move("shutdown", { message: "shutdown", ...(facts === undefined ? {} : { facts }) });
      }
    }
  }

  async #finish({ facts, fault }: Ending): Promise<void> {
    // Others can replace it while the catalog takes it out.
    const out = this.#deregister();
    const exitCode = facts.exitCode ?? 0;
    if (exitCode === 0 && fault === "") this.#move("complete", { message: "finished", facts });
    else this.#move("failed", { error: exitText(exitCode, fault), facts });
    await out;
  }

  /** Before anybody is told that the task runs, so that whoever hears it finds it. */
  #register(facts: Facts): void {
    this.#with.registrations.register(instanceOf(this.#work, facts));
    this.#registered = true;
    this.#mayBeInCatalog = true;
    this.#mayHaveStarted = true;
  }

  async #deregister(): Promise<void> {
    if (!this.#mayBeInCatalog) return;
    this.#mayBeInCatalog = false;
    this.#registered = false;
    const { registrations, clock, logger } = this.#with;
    const out = registrations.deregister(this.#work.task.id).catch((error: unknown) => {
      passBugs(error);
      logger.warn("Cannot deregister a task yet", { task: this.#work.task.id, error: messageOf(error) });
    });
    await new Promise<void>((resolve, reject) => {
      const timer = clock.after(DEREGISTER_PATIENCE_MS, resolve);
      out.then(resolve, reject).finally(() => timer[Symbol.dispose]());
    });
  }

  /** Nobody may find the task any more, or wait for its answer, when it is told to stop. */
  async #retire(): Promise<void> {
    const { ports, networks } = this.#work.task;
    const isReached = this.#status.state === "running" && (networks.length > 0 || ports.some(({ PublishMode }) => PublishMode !== "host"));
    await Promise.all([this.#deregister(), isReached ? this.#with.registrations.retire(this.#work.task) : undefined]);
  }

  async #fail(error: unknown): Promise<void> {
    const { state } = this.#status;
    this.#with.logger.warn("Task failed", { task: this.#work.task.id, state, error: messageOf(error) });
    await this.#deregister();
    this.#move(state === "starting" || state === "running" ? "failed" : "rejected", { error: messageOf(error) });
  }

  async #later(error: unknown, signal: AbortSignal): Promise<void> {
    this.#with.logger.debug("Trying a step again", { task: this.#work.task.id, state: this.#status.state, error: messageOf(error) });
    await pause(this.#with.clock, this.#retryMs, signal);
    this.#retryMs = Math.min(2 * this.#retryMs, RETRY_MAX_MS);
  }

  #move(state: TaskState, what: { readonly message?: string; readonly error?: string; readonly facts?: Facts }): void {
    const { facts } = what;
    const { message, containerId, pid, exitCode, ports } = this.#status;
    this.#status = {
      state,
      at: this.#with.clock.wall(),
      message: what.message ?? message,
      error: what.error ?? "",
      containerId: facts?.containerId || containerId,
      pid: facts?.pid ?? pid,
      exitCode: facts === undefined ? exitCode : facts.exitCode,
      ports: facts?.ports ?? ports,
    };
    this.#with.onStatus(this.#status);
  }
}
