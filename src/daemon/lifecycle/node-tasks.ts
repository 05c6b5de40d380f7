import type { Logger } from "../../lib/platform/index.ts";
import { passBugs } from "../../lib/util/assert.ts";
import { inBackground } from "../../lib/util/background.ts";
import { messageOf } from "../../lib/util/errors.ts";
import { Scope } from "../../lib/util/scope.ts";
import { openContainerNames } from "./container-names.ts";
import { NO_WORK, runTasks, type TaskRunner, type TaskRunnerOptions } from "./task-runner.ts";

type NodeTasksOptions = Omit<TaskRunnerOptions, "nodeId" | "work" | "nameServers">;

/** The tasks of this node during one life of its agent, which may become another node meanwhile. They live on when it is disposed. */
export class NodeTasks implements AsyncDisposable {
  readonly #options: NodeTasksOptions;
  readonly #logger: Logger;
  readonly #namesScope = new Scope();
  #nameServers: TaskRunnerOptions["nameServers"] | undefined;
  #scope = new Scope();
  #runner: Promise<TaskRunner | undefined> = Promise.resolve(undefined);

  constructor(options: NodeTasksOptions) {
    this.#options = options;
    this.#logger = options.logger;
    // Containers that outlived the last agent need their names before any server answers.
    if (options.overlay?.hasContainers === true)
      inBackground(this.#answerNames(), (error) => this.#logger.error("Cannot answer containers", { error: messageOf(error) }));
  }

  /** Runs what the cluster gives to this node from now on. */
  runAs(nodeId: string, work: TaskRunnerOptions["work"]): void {
    const before = this.#scope;
    this.#scope = new Scope((name, error) => this.#logger.error("Task failed", { task: name, error: messageOf(error) }));
    this.#runner = this.#start(before, this.#scope, { ...this.#options, nodeId, work, nameServers: this.#answerNames() });
  }

  /** Resolves when the cluster knows what this node is and what it has. */
  async described(): Promise<void> {
    await (await this.#runner)?.described;
  }

  /** Reports whether no task runs here or is about to. */
  async isIdle(): Promise<boolean> {
    return (await this.#runner)?.isIdle() ?? true;
  }

  /** Has others take over what runs here. Rejects when nobody hears it. */
  async handOver(): Promise<void> {
    await (await this.#runner)?.handOver();
  }

  /** Ends all of them, and takes away what is left. */
  async end(): Promise<void> {
    await (await this.#runner)?.end();
  }

  /** Stops the tasks of a removed node, including those that an earlier run of the agent left. */
  async evict(nodeId: string): Promise<void> {
    if ((await this.#runner) === undefined) this.runAs(nodeId, NO_WORK);
    await this.end();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    try {
      await this.#scope[Symbol.asyncDispose]();
    } finally {
      await Promise.allSettled([this.#nameServers]);
      await this.#namesScope[Symbol.asyncDispose]();
    }
  }

  #answerNames(): TaskRunnerOptions["nameServers"] {
    const { overlay, traffic } = this.#options;
    if (overlay === undefined) return Promise.resolve(undefined);
    this.#nameServers ??= openContainerNames(this.#namesScope, { ...this.#options, overlay, names: traffic.names });
    return this.#nameServers;
  }

  /** `undefined`: they cannot run, and the log says why. */
  async #start(before: Scope, scope: Scope, options: TaskRunnerOptions): Promise<TaskRunner | undefined> {
    try {
      await before[Symbol.asyncDispose]();
      return await runTasks(scope, options);
    } catch (error) {
      passBugs(error);
      this.#logger.error("Cannot run tasks", { error: messageOf(error) });
      return undefined;
    }
  }
}
