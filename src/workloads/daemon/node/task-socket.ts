import { posix, resolve } from "node:path";
import { DEFAULT_DOCKER_HOST } from "../../../lib/docker-client/index.ts";
import { ensureSocketRelay, type Logger, type Platform } from "../../../lib/platform/index.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import type { Scope } from "../../../lib/util/scope.ts";
import {
  listContainers,
  type Mount,
  mapTaskContainers,
  type NodeAssignments,
  type TaskRow,
} from "../../../model/workload/index.ts";
import { type SwarmNodeApi, startEngineApiServer } from "../../api/docker/index.ts";

const STANDARD_SOCKETS = ["/var/run/docker.sock", "/run/docker.sock"];

export interface TaskDockerSocketOptions {
  /** The agent's private directory for task state. */
  readonly directory: string;
  /** The address of the local container engine, if there is one. */
  readonly engine: string | undefined;
  /** The address of the agent's own Engine API, or empty. */
  readonly engineApi: string;
  readonly swarm: SwarmNodeApi;
  readonly platform: Platform;
  readonly logger: Logger;
}

/**
 * Serves the Engine API to tasks that mount the Docker socket, so that they see the cluster as they
 * would in Swarm. Nothing is started until a task needs it.
 */
export class TaskDockerSocketServer {
  readonly #scope: Scope;
  readonly #options: TaskDockerSocketOptions;
  readonly #path: string;
  readonly #replacedPaths: ReadonlySet<string>;
  /**
   * Caches the rewritten copy of each task, so that an unchanged task always maps to the same
   * object.
   */
  readonly #rewritten = new WeakMap<TaskRow, TaskRow>();
  #isServing = false;
  /**
   * Whether a socket relay may be running. It is initially true, because an earlier run of the
   * agent may have left one behind.
   */
  #mayHaveRelay = true;

  constructor(scope: Scope, options: TaskDockerSocketOptions) {
    this.#scope = scope;
    this.#options = options;
    this.#path = resolve(options.directory, "docker.sock");
    const configured = [options.engine ?? "", options.engineApi].flatMap(getSocketPaths);
    this.#replacedPaths = new Set([...STANDARD_SOCKETS, ...configured]);
  }

  /**
   * Returns the node's tasks with their mounts of the Docker socket redirected to the agent. If the
   * socket cannot be served, logs the reason and returns them unchanged.
   */
  async redirect(assignments: NodeAssignments): Promise<NodeAssignments> {
    const { tasks, delta } = assignments;
    try {
      if (!tasks.some((task) => this.#mountsSocket(task))) {
        if (this.#mayHaveRelay) await this.#options.platform.files.remove(this.#path);
        this.#mayHaveRelay = false;
        return assignments;
      }
      await this.#serve();
    } catch (error) {
      crashOnBug(error);
      this.#options.logger.warn("Tasks that mount the Docker socket cannot reach the cluster", {
        error,
      });
      return assignments;
    }
    const rewrite = (task: TaskRow): TaskRow =>
      this.#mountsSocket(task) ? this.#rewrite(task) : task;
    return {
      ...assignments,
      tasks: tasks.map(rewrite),
      ...(delta && { delta: { ...delta, tasks: delta.tasks.map(rewrite) } }),
    };
  }

  async #serve(): Promise<void> {
    const { directory, engine = DEFAULT_DOCKER_HOST, swarm, platform } = this.#options;
    const target = resolve(directory, "api.sock");
    if (!this.#isServing) {
      // Allow access to the local engine without an ACL check. The `host` permission was already
      // checked when the mount was authorized.
      const port = { ...swarm, checkHost: async () => undefined };
      const api = await startEngineApiServer({ api: `unix://${target}`, engine, port, platform });
      if (this.#scope.closed) return api[Symbol.asyncDispose]();
      this.#scope.use(api);
      this.#isServing = true;
    }
    this.#mayHaveRelay = true;
    const [permissionsFrom = target] = getSocketPaths(engine);
    await ensureSocketRelay({ path: this.#path, target, permissionsFrom });
  }

  #isSocket({ Type = "bind", Source = "" }: Mount): boolean {
    return Type === "bind" && this.#replacedPaths.has(posix.normalize(Source));
  }

  /**
   * Reports whether a task mounts the Docker socket. Returns false for Kubernetes pods, because a
   * `hostPath` volume must refer to the actual file on the node.
   */
  #mountsSocket({ spec }: TaskRow): boolean {
    return (
      spec.Instance === undefined &&
      listContainers(spec).some(({ Mounts }) => Mounts?.some((mount) => this.#isSocket(mount)))
    );
  }

  #rewrite(task: TaskRow): TaskRow {
    const redirect = (mount: Mount): Mount =>
      this.#isSocket(mount) ? { ...mount, Source: this.#path } : mount;
    const rewritten = this.#rewritten.get(task) ?? {
      ...task,
      spec: mapTaskContainers(task.spec, (container) => ({
        ...container,
        ...(container.Mounts && { Mounts: container.Mounts.map(redirect) }),
      })),
    };
    this.#rewritten.set(task, rewritten);
    return rewritten;
  }
}

/**
 * Returns a list that holds the path of a `unix://` address, or an empty list for any other
 * address.
 */
function getSocketPaths(address: string): readonly string[] {
  return address.startsWith("unix://") ? [resolve(address.slice("unix://".length))] : [];
}
