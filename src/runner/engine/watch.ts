import { isJsonObject } from "../../base/json.ts";
import type { Scope } from "../../base/scope.ts";
import { type Engine, followEvents } from "../../docker/index.ts";
import type { Clock, Logger } from "../../platform/index.ts";
import { LABEL_NODE_ID, LABEL_TASK_ID } from "../names.ts";

export interface WatchOptions {
  readonly engine: Engine;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly nodeId: string;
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
        onEvent: ({ attributes }) => {
          for (const changes of this.#followers.get(attributes[LABEL_TASK_ID] ?? "") ?? []) changes.tell(attributes["exitCode"]);
        },
        // Whatever happened while nobody listened: each task looks for itself.
        onConnected: () => {
          for (const followers of this.#followers.values()) for (const changes of followers) changes.tell();
        },
        onLost: (error) => logger.debug("The Docker Engine is not heard any more", { error: String(error) }),
      }),
    );
  }

  /** What happens to a task's container from now on, until disposed. */
  follow(taskId: string): Changes {
    const changes = new Changes(() => {
      followers.delete(changes);
      if (followers.size === 0 && this.#followers.get(taskId) === followers) this.#followers.delete(taskId);
    });
    const followers = this.#followers.get(taskId) ?? new Set();
    this.#followers.set(taskId, followers.add(changes));
    return changes;
  }

  /** Containers of this node's tasks, running or not; with an id only those of this task. */
  async list(taskId?: string): Promise<readonly { readonly id: string; readonly taskId: string }[]> {
    const labels = [`${LABEL_NODE_ID}=${this.#with.nodeId}`, ...(taskId === undefined ? [] : [`${LABEL_TASK_ID}=${taskId}`])];
    const filters = encodeURIComponent(JSON.stringify({ label: labels }));
    const all = await this.#with.engine.list({ method: "GET", path: `/containers/json?all=1&filters=${filters}` });
    return all.filter(isJsonObject).flatMap((container) => {
      const own = container["Labels"];
      return isJsonObject(own) ? [{ id: String(container["Id"]), taskId: String(own[LABEL_TASK_ID] ?? "") }] : [];
    });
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
