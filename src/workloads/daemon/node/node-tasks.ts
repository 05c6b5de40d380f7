import type { Logger } from "../../../lib/platform/index.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import { runInBackground } from "../../../lib/util/async/background.ts";
import { Scope } from "../../../lib/util/scope.ts";
import { startContainerDns } from "./container-dns.ts";
import {
  EMPTY_ASSIGNMENT_SOURCE,
  type RunTasksOptions,
  runTasks,
  type TaskRunnerHandle,
} from "./task-runner.ts";

type NodeTasksOptions = Omit<RunTasksOptions, "nodeId" | "work" | "nameServers"> & {
  readonly dataDir: string;
};

/**
 * Manages this node's tasks for one run of the agent. The node ID may change during a run.
 * Disposing of this object does not stop the tasks.
 */
export class NodeTaskManager implements AsyncDisposable {
  readonly #options: NodeTasksOptions;
  readonly #logger: Logger;
  readonly #dnsScope = new Scope((name, error) =>
    this.#logger.error("Task failed", { task: name, error }),
  );
  #nameServers: RunTasksOptions["nameServers"] | undefined;
  #scope = new Scope();
  #runner: Promise<TaskRunnerHandle | undefined> = Promise.resolve(undefined);

  constructor(options: NodeTasksOptions) {
    this.#options = options;
    this.#logger = options.logger;
    // Start DNS now, without waiting for a server, because containers from the agent's previous run
    // may still be running and need it.
    if (options.overlay?.hasContainers === true)
      runInBackground(this.#startContainerDns(), (error) =>
        this.#logger.error("Failed to start DNS for containers", { error }),
      );
  }

  /** Starts running the tasks assigned to this node ID, replacing the previous runner. */
  runAs(nodeId: string, work: RunTasksOptions["work"]): void {
    const before = this.#scope;
    this.#scope = new Scope((name, error) =>
      this.#logger.error("Task failed", { task: name, error }),
    );
    this.#runner = this.#start(before, this.#scope, {
      ...this.#options,
      nodeId,
      work,
      nameServers: this.#startContainerDns(),
    });
  }

  /** Resolves once the node's description has been reported to the cluster. */
  async described(): Promise<void> {
    await (await this.#runner)?.described;
  }

  /** Reports whether this node has no running or starting tasks. */
  async isIdle(): Promise<boolean> {
    return (await this.#runner)?.isIdle() ?? true;
  }

  /**
   * Requests that the tasks be rescheduled on other nodes. Rejects if the leader is unreachable.
   */
  async handOver(): Promise<void> {
    await (await this.#runner)?.handOver();
  }

  /** Stops all tasks and cleans up their resources. */
  async end(): Promise<void> {
    await (await this.#runner)?.end();
  }

  /** Stops the tasks of a removed node, including those that an earlier run of the agent left. */
  async evict(nodeId: string): Promise<void> {
    if ((await this.#runner) === undefined) this.runAs(nodeId, EMPTY_ASSIGNMENT_SOURCE);
    await this.end();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    try {
      await this.#scope[Symbol.asyncDispose]();
    } finally {
      await Promise.allSettled([this.#nameServers]);
      await this.#dnsScope[Symbol.asyncDispose]();
    }
  }

  #startContainerDns(): RunTasksOptions["nameServers"] {
    const { overlay } = this.#options;
    if (overlay === undefined) return Promise.resolve(undefined);
    this.#nameServers ??= startContainerDns(this.#dnsScope, { ...this.#options, overlay });
    return this.#nameServers;
  }

  /** Starts the runner. On failure, logs the error and returns `undefined`. */
  async #start(
    before: Scope,
    scope: Scope,
    options: RunTasksOptions,
  ): Promise<TaskRunnerHandle | undefined> {
    try {
      await before[Symbol.asyncDispose]();
      return await runTasks(scope, options);
    } catch (error) {
      crashOnBug(error);
      this.#logger.error("Failed to start the task runner", { error });
      return undefined;
    }
  }
}
