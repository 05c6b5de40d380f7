import { type Engine, followEvents } from "../../../lib/docker-client/index.ts";
import type { Clock, Logger } from "../../../lib/platform/index.ts";
import { isJsonObject, type JsonObject } from "../../../lib/util/json.ts";
import type { Scope } from "../../../lib/util/scope.ts";
import { LABEL_NODE_ID, LABEL_SANDBOX, LABEL_TASK_ID } from "../names.ts";
import { sandboxOf } from "./inspected.ts";
import { findTaskId } from "./ownership.ts";

export interface WatchOptions {
  readonly engine: Engine;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly nodeId: string;
  /** The task that uses a sandbox. */
  taskIn(sandbox: string): string | undefined;
}

export interface TaskContainer {
  readonly id: string;
  readonly taskId: string;
  readonly isRunning: boolean;
  readonly sandbox: string | undefined;
}

/** The containers of this node's tasks: which there are, and when something happens to one. */
export class ContainerWatch {
  readonly #with: WatchOptions;
  readonly #followers = new Map<string, Set<Changes>>();

  constructor(scope: Scope, options: WatchOptions) {
    this.#with = options;
    const { engine, clock, logger, nodeId } = options;
    scope.spawn("engine events", (signal) =>
      followEvents(engine, {
        clock,
        signal,
        filters: { type: ["container"], label: [`${LABEL_NODE_ID}=${nodeId}`], event: ["die", "destroy", "health_status"] },
        onEvent: ({ id, attributes }) => {
          const taskId = attributes[LABEL_TASK_ID];
          if (taskId !== undefined) this.tell(taskId, attributes["exitCode"]);
          else for (const key of [LABEL_SANDBOX, options.taskIn(id) ?? ""]) this.tell(key);
        },
        // Whatever happened while nobody listened: each task looks for itself.
        onConnected: () => this.notifyAll(),
        onLost: (error) => logger.debug("The Docker Engine is not heard any more", { error: String(error) }),
      }),
    );
  }

  /** What happens to a task's container from now on, until disposed. `LABEL_SANDBOX` stands for all sandboxes. */
  follow(taskId: string): Changes {
    const changes = new Changes(() => {
      followers.delete(changes);
      if (followers.size === 0 && this.#followers.get(taskId) === followers) this.#followers.delete(taskId);
    });
    const followers = this.#followers.get(taskId) ?? new Set();
    this.#followers.set(taskId, followers.add(changes));
    return changes;
  }

  tell(taskId: string, exitCode?: string): void {
    for (const changes of this.#followers.get(taskId) ?? []) changes.tell(exitCode);
  }

  /** Lists the containers of this node's tasks, running or not, or only those of one task. */
  async list(taskId?: string): Promise<readonly TaskContainer[]> {
    const all = await this.all(undefined, taskId === undefined ? LABEL_TASK_ID : `${LABEL_TASK_ID}=${taskId}`);
    const owners = await Promise.all(all.map((container) => findTaskId(this.#with.engine, container)));
    return all.flatMap((container, index) => {
      const owner = owners[index];
      if (owner === undefined) return [];
      return [{ id: String(container["Id"]), taskId: owner, isRunning: container["State"] === "running", sandbox: sandboxOf(container) }];
    });
  }

  /** Makes each follower inspect its container, except for the tasks in `skipped`. */
  notifyAll(skipped?: ReadonlySet<string>): void {
    for (const taskId of this.#followers.keys()) if (skipped?.has(taskId) !== true) this.tell(taskId);
  }

  /** All containers of this node that have these labels, sandboxes too, as the engine lists them. */
  async all(signal?: AbortSignal, ...labels: readonly string[]): Promise<readonly JsonObject[]> {
    const filters = encodeURIComponent(JSON.stringify({ label: [`${LABEL_NODE_ID}=${this.#with.nodeId}`, ...labels] }));
    return (await this.#with.engine.list({ method: "GET", path: `/containers/json?all=1&filters=${filters}`, signal })).filter(isJsonObject);
  }
}

/** Tells that something has happened; what, the container itself tells best. */
export class Changes implements Disposable {
  /** Of the container, when the engine has told of its death: it may be removed before anybody looks. */
  exitCode: number | undefined;
  readonly #stop: () => void;
  #fresh = false;
  #wake: () => void = () => undefined;

  constructor(stop: () => void) {
    this.#stop = stop;
  }

  [Symbol.dispose](): void {
    this.#stop();
  }

  tell(exitCode?: string): void {
    if (exitCode !== undefined) this.exitCode = Number(exitCode);
    this.#fresh = true;
    this.#wake();
  }

  /** Resolves when something has happened since the last time, or when the signal is given. */
  async next(signal: AbortSignal): Promise<void> {
    if (!this.#fresh && !signal.aborted) {
      await new Promise<void>((resolve) => {
        this.#wake = () => resolve();
        signal.addEventListener("abort", this.#wake, { once: true });
      });
      signal.removeEventListener("abort", this.#wake);
    }
    this.#fresh = false;
  }
}
