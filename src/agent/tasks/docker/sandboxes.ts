import { type Engine, EngineFault } from "../../../lib/docker-client/index.ts";
import { type Clock, type Logger, pause } from "../../../lib/platform/index.ts";
import { passBugs } from "../../../lib/util/assert.ts";
import { messageOf } from "../../../lib/util/errors.ts";
import type { JsonObject } from "../../../lib/util/json.ts";
import type { Scope } from "../../../lib/util/scope.ts";
import type { ContainerSpec, TaskRow } from "../../../model/index.ts";
import { isPassing } from "../fault.ts";
import { SANDBOX_CALM_MS, SANDBOX_RETRY_MS } from "../limits.ts";
import { LABEL_NODE_ID, LABEL_SANDBOX } from "../names.ts";
import { type Inspected, inspectedOf, isSandbox, sandboxOf } from "./inspected.ts";
import type { ContainerWatch } from "./watch.ts";

export interface SandboxOptions {
  readonly engine: Engine;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly nodeId: string;
  readonly watch: ContainerWatch;
  /** How many are kept ready. */
  readonly spareSandboxes: number;
}

const IMAGE = { repo: "kvorum-sandbox", tag: "1" } as const;

/** Whether a task asks for nothing that the engine sets when it makes a network. */
export function fitsSandbox({ networks, ports }: TaskRow, { Hostname = "", Hosts = [], DNSConfig = {}, Sysctls = {} }: ContainerSpec): boolean {
  return [networks, ports, Hostname, Hosts, Object.values(DNSConfig).flat(), Object.keys(Sysctls)].every(({ length }) => length === 0);
}

/**
 * Containers that only hold a network, made ahead of time: making the network is more than half of a container's start. Each serves one task and is removed after it.
 * Which are spare is read from the engine, so a restart of the agent or the engine needs no rules of its own.
 */
export class Sandboxes {
  readonly #with: SandboxOptions;
  readonly #stop = new AbortController();
  readonly #kept: Promise<void>;
  #spare: string[] = [];
  /** By task: the sandbox that it was given. Its container may not be there yet. */
  readonly #given = new Map<string, string>();
  /** Sandboxes whose task is over. */
  readonly #used = new Set<string>();
  /** Until when the engine is left to the tasks. */
  #busyUntil = 0;
  #starting = 0;

  constructor(scope: Scope, options: SandboxOptions) {
    this.#with = options;
    scope.signal.addEventListener("abort", () => this.#stop.abort(), { once: true });
    this.#kept = this.#keep(this.#stop.signal);
    scope.spawn("sandboxes", () => this.#kept);
  }

  /** The id of a running sandbox for this task; `undefined`: none is spare. */
  async take(taskId: string): Promise<string | undefined> {
    for (;;) {
      const id = this.#given.get(taskId) ?? this.#spare.pop();
      if (id === undefined) return undefined;
      this.#given.set(taskId, id);
      this.#changed();
      if ((await this.inspect(id))?.running === true) return id;
      this.release(taskId);
    }
  }

  /** Notes the sandbox that a task's container has: an earlier life of the agent may have given it. */
  adopt(taskId: string, id: string): void {
    this.#given.set(taskId, id);
  }

  taskIn(sandbox: string): string | undefined {
    return [...this.#given].find(([, id]) => id === sandbox)?.[0];
  }

  /** The task is over. */
  release(taskId: string): void {
    const id = this.#given.get(taskId);
    if (id === undefined) return;
    this.#given.delete(taskId);
    this.#used.add(id);
    this.#changed();
  }

  /** No sandbox is made or removed until this start of a container has ended. */
  async during<T>(start: Promise<T>): Promise<T> {
    this.#starting += 1;
    return start.finally(() => (this.#starting -= 1));
  }

  /** `undefined`: it has been removed. */
  async inspect(id: string): Promise<Inspected | undefined> {
    try {
      return inspectedOf(await this.#with.engine.object({ method: "GET", path: `/containers/${id}/json` }));
    } catch (error) {
      if (error instanceof EngineFault && error.status === 404) return undefined;
      throw error;
    }
  }

  /** For a node that leaves its cluster. None is made any more. */
  async removeAll(): Promise<void> {
    this.#stop.abort();
    await this.#kept;
    try {
      await Promise.all((await this.#with.watch.all()).filter(isSandbox).map((container) => this.#remove(idOf(container))));
    } catch (error) {
      passBugs(error);
      this.#with.logger.warn("Cannot remove spare sandboxes", { error: messageOf(error) });
    }
  }

  #changed(): void {
    this.#busyUntil = this.#with.clock.now() + SANDBOX_CALM_MS;
    this.#with.watch.tell(LABEL_SANDBOX);
  }

  async #keep(signal: AbortSignal): Promise<void> {
    const { watch, clock, logger } = this.#with;
    using changes = watch.follow(LABEL_SANDBOX);
    await changes.next(signal); // the engine is heard
    while (!signal.aborted) {
      try {
        if (this.#starting > 0 || this.#busyUntil > clock.now()) await pause(clock, SANDBOX_CALM_MS / 2, signal);
        else if (!(await this.#step(signal))) await changes.next(signal);
      } catch (error) {
        passBugs(error);
        if (signal.aborted) return;
        if (!isPassing(error)) logger.warn("Cannot keep sandboxes ready; tasks start without them", { error: messageOf(error) });
        await pause(clock, isPassing(error) ? SANDBOX_CALM_MS : SANDBOX_RETRY_MS, signal);
      }
    }
  }

  /** Removes one that nobody needs, or makes one that is missing: a task that comes meanwhile waits for no more. `false`: there was nothing to do. */
  async #step(signal: AbortSignal): Promise<boolean> {
    const { watch, spareSandboxes } = this.#with;
    const containers = await watch.all(signal);
    // A container with a task's labels may have joined any other one. Only sandboxes are ours to remove.
    const own = new Set(containers.filter(isSandbox).map(idOf));
    for (const id of this.#used) if (!own.has(id)) this.#used.delete(id);
    const joined = new Set(containers.map(sandboxOf));
    const needed = new Set([...this.#given.values(), ...containers.filter(({ State }) => State !== "exited" && State !== "dead").map(sandboxOf)]);
    const free = containers.filter((container) => isSandbox(container) && !needed.has(idOf(container)));
    const running = free.filter(({ State }) => State === "running").map(idOf);
    this.#spare = running.filter((id) => !joined.has(id) && !this.#used.has(id)).slice(0, spareSandboxes);
    const [surplus] = [...this.#used, ...free.map(idOf).filter((id) => !this.#spare.includes(id))];
    if (surplus !== undefined) await this.#remove(surplus);
    else if (this.#spare.length < spareSandboxes) this.#spare.push(await this.#make());
    else return false;
    return true;
  }

  async #make(): Promise<string> {
    const { engine, nodeId } = this.#with;
    if ((await engine.call({ method: "GET", path: `/images/${IMAGE.repo}:${IMAGE.tag}/json` })).status === 404) await this.#importImage();
    const body = {
      Image: `${IMAGE.repo}:${IMAGE.tag}`,
      Cmd: ["/pause"],
      User: "65534:65534",
      StopSignal: "SIGKILL",
      Labels: { [LABEL_NODE_ID]: nodeId, [LABEL_SANDBOX]: "" },
      HostConfig: { CapDrop: ["ALL"], Init: false, LogConfig: { Type: "none" } },
    };
    const id = idOf(await engine.object({ method: "POST", path: "/containers/create", body }));
    await engine.ask({ method: "POST", path: `/containers/${id}/start` });
    if ((await this.inspect(id))?.running !== true) throw new EngineFault(500, "a sandbox ended right after its start");
    return id;
  }

  async #importImage(): Promise<void> {
    const { engine } = this.#with;
    const architecture = String((await engine.object({ method: "GET", path: "/info" }))["Architecture"]);
    const body = await (await import("./pause-image.ts")).pauseImage(architecture);
    if (body === undefined) throw new EngineFault(501, `there is no sandbox image for ${architecture}`);
    await engine.ask({ method: "POST", path: `/images/create?${new URLSearchParams({ fromSrc: "-", ...IMAGE })}`, body });
  }

  async #remove(id: string): Promise<void> {
    try {
      await this.#with.engine.ask({ method: "DELETE", path: `/containers/${id}?force=1` });
    } catch (error) {
      if (!(error instanceof EngineFault && (error.status === 404 || error.status === 409))) throw error; // gone, or going
      if (error.status === 409) await pause(this.#with.clock, SANDBOX_CALM_MS, this.#stop.signal);
    }
    this.#used.delete(id);
  }
}

function idOf(container: JsonObject): string {
  return String(container["Id"]);
}
