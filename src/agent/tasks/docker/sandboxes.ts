import { DockerApiError, type DockerClient } from "../../../lib/docker-client/index.ts";
import { type Clock, type Logger, sleepUnlessAborted } from "../../../lib/platform/index.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import { getErrorMessage } from "../../../lib/util/errors.ts";
import type { JsonObject } from "../../../lib/util/json.ts";
import type { Scope } from "../../../lib/util/scope.ts";
import type { ContainerSpec, TaskRow } from "../../../model/workload/index.ts";
import { isTransient } from "../errors.ts";
import { LABEL_NODE_ID, LABEL_SANDBOX } from "../labels.ts";
import { SANDBOX_POOL_RESIZE_DELAY_MS, SANDBOX_RETRY_MS } from "../limits.ts";
import {
  type ContainerState,
  getSandboxId,
  isSandbox,
  parseContainerState,
} from "./container-state.ts";
import type { ContainerWatcher } from "./watch.ts";

export interface SandboxPoolOptions {
  readonly engine: DockerClient;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly nodeId: string;
  readonly watch: ContainerWatcher;
  /**
   * Number of idle sandboxes (pause containers that hold a network namespace) to create in advance.
   */
  readonly spareSandboxes: number;
}

const IMAGE = { repo: "kvorum-sandbox", tag: "1" } as const;

/**
 * Reports whether a task can join a pre-created network sandbox. Only tasks without custom network
 * settings can.
 */
export function canUseSandbox(
  { networks, ports, spec }: TaskRow,
  { Hostname = "", Hosts = [], DNSConfig = {}, Sysctls = {} }: ContainerSpec,
): boolean {
  return [
    networks,
    ports,
    Hostname,
    spec.Domain ?? "",
    spec.NetworkMode ?? "",
    Hosts,
    Object.values(DNSConfig).flat(),
    Object.keys(Sysctls),
  ].every(({ length }) => length === 0);
}

/**
 * A pool of pre-created containers that only hold a network namespace, since network setup takes
 * more than half of a container's start time. Each sandbox serves one task and is then removed. The
 * pool is derived from the engine's state, so agent and engine restarts need no special handling.
 */
export class SandboxPool {
  readonly #options: SandboxPoolOptions;
  readonly #stop = new AbortController();
  readonly #maintenance: Promise<void>;
  #spare: string[] = [];
  /** Sandbox IDs by task ID. The task's container may not exist yet. */
  readonly #assigned = new Map<string, string>();
  /** Sandboxes whose task has ended. */
  readonly #used = new Set<string>();
  /** Pool maintenance is deferred until this time, so that it does not slow down tasks. */
  #busyUntil = 0;
  #starting = 0;
  #imageCheck: Promise<void> | undefined;

  constructor(scope: Scope, options: SandboxPoolOptions) {
    this.#options = options;
    scope.signal.addEventListener("abort", () => this.#stop.abort(), { once: true });
    this.#maintenance = this.#maintain(this.#stop.signal);
    scope.spawn("sandboxes", () => this.#maintenance);
  }

  /**
   * Assigns a running sandbox from the pool to a task and returns the sandbox's ID. Returns
   * `undefined` if the pool is empty.
   */
  async take(taskId: string): Promise<string | undefined> {
    for (;;) {
      const id = this.#assigned.get(taskId) ?? this.#spare.pop();
      if (id === undefined) return undefined;
      this.#assigned.set(taskId, id);
      this.#changed();
      if ((await this.inspect(id))?.running === true) return id;
      this.release(taskId);
    }
  }

  /**
   * Records that a task's existing container already uses this sandbox, for example after an agent
   * restart.
   */
  adopt(taskId: string, id: string): void {
    this.#assigned.set(taskId, id);
  }

  findTask(sandbox: string): string | undefined {
    return [...this.#assigned].find(([, id]) => id === sandbox)?.[0];
  }

  /** Marks a finished task's sandbox for removal. */
  release(taskId: string): void {
    const id = this.#assigned.get(taskId);
    if (id === undefined) return;
    this.#assigned.delete(taskId);
    this.#used.add(id);
    this.#changed();
  }

  /** Suspends pool maintenance until a container start has finished. */
  async pauseDuring<T>(start: Promise<T>): Promise<T> {
    this.#starting += 1;
    return start.finally(() => (this.#starting -= 1));
  }

  /** Inspects a sandbox. Returns `undefined` if it was removed. */
  async inspect(id: string): Promise<ContainerState | undefined> {
    try {
      return parseContainerState(
        await this.#options.engine.object({ method: "GET", path: `/containers/${id}/json` }),
      );
    } catch (error) {
      if (error instanceof DockerApiError && error.status === 404) return undefined;
      throw error;
    }
  }

  /** Stops pool maintenance and removes all sandboxes. Called when the node leaves its cluster. */
  async removeAll(): Promise<void> {
    this.#stop.abort();
    await this.#maintenance;
    try {
      await Promise.all(
        (await this.#options.watch.all())
          .filter(isSandbox)
          .map((container) => this.#remove(getContainerId(container))),
      );
    } catch (error) {
      crashOnBug(error);
      this.#options.logger.warn("Cannot remove spare sandboxes", { error: getErrorMessage(error) });
    }
  }

  #changed(): void {
    this.#busyUntil = this.#options.clock.now() + SANDBOX_POOL_RESIZE_DELAY_MS;
    this.#options.watch.notify(LABEL_SANDBOX);
  }

  async #maintain(signal: AbortSignal): Promise<void> {
    const { watch, clock, logger } = this.#options;
    using changes = watch.subscribe(LABEL_SANDBOX);
    await changes.next(signal); // Wait until the event stream is connected.
    while (!signal.aborted) {
      try {
        if (this.#starting > 0 || this.#busyUntil > clock.now())
          await sleepUnlessAborted(clock, SANDBOX_POOL_RESIZE_DELAY_MS / 2, signal);
        else if (!(await this.#step(signal))) await changes.next(signal);
      } catch (error) {
        crashOnBug(error);
        if (signal.aborted) return;
        if (!isTransient(error))
          logger.warn("Cannot keep sandboxes ready; tasks start without them", {
            error: getErrorMessage(error),
          });
        await sleepUnlessAborted(
          clock,
          isTransient(error) ? SANDBOX_POOL_RESIZE_DELAY_MS : SANDBOX_RETRY_MS,
          signal,
        );
      }
    }
  }

  /**
   * Performs one pool maintenance step, which removes or creates a single sandbox. Steps are small
   * so that they do not delay new tasks. Returns `false` if there was nothing to do.
   */
  async #step(signal: AbortSignal): Promise<boolean> {
    const { watch, spareSandboxes } = this.#options;
    const containers = await watch.all(signal);
    // A task container can join the network namespace of a container that is not a sandbox. Check
    // the labels, so that only sandboxes are removed.
    const own = new Set(containers.filter(isSandbox).map(getContainerId));
    for (const id of this.#used) if (!own.has(id)) this.#used.delete(id);
    const joined = new Set(containers.map(getSandboxId));
    const needed = new Set([
      ...this.#assigned.values(),
      ...containers.filter(({ State }) => State !== "exited" && State !== "dead").map(getSandboxId),
    ]);
    const free = containers.filter(
      (container) => isSandbox(container) && !needed.has(getContainerId(container)),
    );
    const running = free.filter(({ State }) => State === "running").map(getContainerId);
    this.#spare = running
      .filter((id) => !joined.has(id) && !this.#used.has(id))
      .slice(0, spareSandboxes);
    const [surplus] = [
      ...this.#used,
      ...free.map(getContainerId).filter((id) => !this.#spare.includes(id)),
    ];
    if (surplus !== undefined) await this.#remove(surplus);
    else if (this.#spare.length < spareSandboxes) this.#spare.push(await this.#create());
    else return false;
    return true;
  }

  /** Returns the settings that all sandboxes share, and imports their image if it is missing. */
  async prepareConfig(): Promise<JsonObject> {
    this.#imageCheck ??= this.#ensureImage().finally(() => (this.#imageCheck = undefined));
    await this.#imageCheck;
    return {
      Image: `${IMAGE.repo}:${IMAGE.tag}`,
      Cmd: ["/pause"],
      User: "65534:65534",
      StopSignal: "SIGKILL",
      Labels: { [LABEL_NODE_ID]: this.#options.nodeId, [LABEL_SANDBOX]: "" },
      HostConfig: { CapDrop: ["ALL"], Init: false, LogConfig: { Type: "none" } },
    };
  }

  async #create(): Promise<string> {
    const { engine } = this.#options;
    const body = await this.prepareConfig();
    const id = getContainerId(
      await engine.object({ method: "POST", path: "/containers/create", body }),
    );
    await engine.request({ method: "POST", path: `/containers/${id}/start` });
    if ((await this.inspect(id))?.running !== true)
      throw new DockerApiError(500, "a sandbox ended right after its start");
    return id;
  }

  async #ensureImage(): Promise<void> {
    const { engine } = this.#options;
    const path = `/images/${IMAGE.repo}:${IMAGE.tag}/json`;
    if ((await engine.call({ method: "GET", path })).status !== 404) return;
    const architecture = String(
      (await engine.object({ method: "GET", path: "/info" }))["Architecture"],
    );
    const body = await (await import("./pause-image.ts")).buildPauseImage(architecture);
    if (body === undefined)
      throw new DockerApiError(501, `there is no sandbox image for ${architecture}`);
    await engine.request({
      method: "POST",
      path: `/images/create?${new URLSearchParams({ fromSrc: "-", ...IMAGE })}`,
      body,
    });
  }

  async #remove(id: string): Promise<void> {
    try {
      await this.#options.engine.request({ method: "DELETE", path: `/containers/${id}?force=1` });
    } catch (error) {
      // Already removed, or being removed.
      if (!(error instanceof DockerApiError && (error.status === 404 || error.status === 409)))
        throw error;
      if (error.status === 409)
        await sleepUnlessAborted(
          this.#options.clock,
          SANDBOX_POOL_RESIZE_DELAY_MS,
          this.#stop.signal,
        );
    }
    this.#used.delete(id);
  }
}

function getContainerId(container: JsonObject): string {
  return String(container["Id"]);
}
