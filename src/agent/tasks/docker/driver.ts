import { type Engine, EngineFault } from "../../../lib/docker-client/index.ts";
import type { Clock, Logger } from "../../../lib/platform/index.ts";
import { unlessAborted } from "../../../lib/util/abort.ts";
import { messageOf } from "../../../lib/util/errors.ts";
import type { Scope } from "../../../lib/util/scope.ts";
import type { LogLine, TaskLogOptions } from "../../../model/index.ts";
import { type NodeDescription, type TaskRow, taskName } from "../../../model/index.ts";
import { expanded } from "../expanded.ts";
import { isPassing, TaskFault } from "../fault.ts";
import { KILLED, STOP_EXTRA_MS, STOP_GRACE_MS } from "../limits.ts";
import { type Payload, payloadsOf, type TaskFiles } from "../payloads.ts";
import type { Driver, Ending, Facts, SharedNetworks, Work } from "../ports.ts";
import { AttachedNames } from "./attached-names.ts";
import { containerOf } from "./container.ts";
import type { FormerNodes } from "./former-nodes.ts";
import { Images } from "./images.ts";
import { type Inspected, inspectedOf } from "./inspected.ts";
import { containerLogs } from "./logs.ts";
import type { EngineMonitor } from "./monitor.ts";
import { EngineNetworks } from "./networks.ts";
import { removePayloadWriter, writeThroughEngine } from "./payload-writer.ts";
import { fitsSandbox, Sandboxes } from "./sandboxes.ts";
import { type Changes, ContainerWatch } from "./watch.ts";

export interface EngineDriverOptions {
  readonly engine: Engine;
  readonly monitor: EngineMonitor;
  readonly formerNodes: FormerNodes;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly nodeId: string;
  readonly files: TaskFiles;
  readonly sharedNetworks: SharedNetworks | undefined;
  readonly spareSandboxes: number;
  node(): Promise<NodeDescription>;
}

/** Runs tasks as containers of a Docker engine. A container is found by the name that it has from its task, so each step can be taken again. */
export class EngineDriver implements Driver {
  readonly #with: EngineDriverOptions;
  readonly #engine: Engine;
  readonly #watch: ContainerWatch;
  readonly #sandboxes: Sandboxes;
  readonly #images: Images;
  readonly #networks: EngineNetworks;
  /** Tasks whose containers were made a moment ago, so that nobody can have started them. */
  readonly #fresh = new Set<string>();

  constructor(scope: Scope, options: EngineDriverOptions) {
    this.#with = options;
    this.#engine = options.engine;
    this.#watch = new ContainerWatch(scope, { ...options, taskIn: (sandbox) => this.#sandboxes.taskIn(sandbox) });
    this.#sandboxes = new Sandboxes(scope, { ...options, watch: this.#watch });
    this.#images = new Images(options);
    this.#networks = new EngineNetworks(scope, options);
    const { sharedNetworks } = options;
    if (sharedNetworks !== undefined) new AttachedNames(scope, { ...options, sharedNetworks });
  }

  async prepare(work: Work, signal: AbortSignal): Promise<void> {
    const { task } = work;
    const { spec } = expanded(task, await this.#with.node());
    // Former containers may hold the ports, addresses and volumes of this task.
    await unlessAborted(this.#with.formerNodes.removeContainers(), signal);
    const pullError = await this.#images.pullFor(task, spec.Image ?? "", signal);
    const sandbox = fitsSandbox(task, spec) ? await this.#sandboxes.take(task.id) : undefined;
    const attachments = { ...(await this.#networks.attach(work)), ...(sandbox !== undefined && { mode: `container:${sandbox}` }) };
    const payloads = payloadsOf(spec);
    // The engine wants to see the files; their content comes when the container starts.
    if (payloads.length > 0) await this.#with.files.makeFolder(task.id, { uid: -1, gid: -1 });
    for (const { file } of payloads) await this.#with.files.touch(task.id, file);
    const folder = await this.#with.files.folderOf(task.id);
    const binds = payloads.map((payload) => ({ Type: "bind", Source: `${folder}/${payload.file}`, Target: targetOf(payload), ReadOnly: true }));
    await this.#create(task, { body: containerOf(task, { spec, binds, attachments }), pullError, signal });
    for (const [name, endpoint] of attachments.endpoints.slice(1)) {
      const body = { Container: taskName(task), EndpointConfig: endpoint };
      await refused(() => this.#engine.ask({ method: "POST", path: `/networks/${encodeURIComponent(name)}/connect`, body, signal }), { but: [403] }); // 403: it is connected already
    }
  }

  async start(work: Work, signal: AbortSignal): Promise<Facts | undefined> {
    using changes = this.#watch.follow(work.task.id);
    const path = `/containers/${taskName(work.task)}`;
    let seen = this.#fresh.delete(work.task.id) ? undefined : await this.#inspect(work.task, signal);
    if (seen === undefined || !seen.started) {
      await this.#writePayloads(work);
      await refused(() => this.#sandboxes.during(this.#engine.ask({ method: "POST", path: `${path}/start`, signal })), { prefix: START_FAILED });
      seen = await this.#inspect(work.task, signal);
    }
    while (seen.running && seen.health === "starting") {
      await changes.next(signal);
      seen = await this.#inspect(work.task, signal);
    }
    if (!seen.running || seen.health === "unhealthy") return undefined;
    return seen.sandbox === undefined ? seen.facts : { ...seen.facts, address: (await this.#sandboxes.inspect(seen.sandbox))?.facts.address ?? "" };
  }

  async ended({ task }: Work, signal: AbortSignal): Promise<Ending> {
    using changes = this.#watch.follow(task.id);
    let fault = "";
    for (;;) {
      const seen = await this.#inspect(task, signal).catch((error: unknown) => removed(error, task, changes));
      if (!seen.running) {
        this.#sandboxes.release(task.id);
        await this.#with.files.remove(task.id);
        return { facts: seen.facts, fault: fault || seen.error };
      }
      if (seen.health === "unhealthy") {
        fault = "dockerexec: unhealthy container";
        await this.#end(task);
      } else if (seen.sandbox !== undefined && (await this.#sandboxes.inspect(seen.sandbox))?.running !== true) {
        fault = "the sandbox that held its network has ended";
        await this.#end(task);
      } else await changes.next(signal);
    }
  }

  async stop({ task }: Work): Promise<Facts | undefined> {
    try {
      await this.#end(task);
      await this.#with.files.remove(task.id);
      const seen = await this.#inspect(task, undefined);
      this.#sandboxes.release(task.id);
      return seen.started ? seen.facts : undefined;
    } catch (error) {
      if (isStatus(error, 404)) return undefined;
      throw error;
    }
  }

  logs(task: TaskRow, wish: TaskLogOptions, signal: AbortSignal): AsyncIterable<readonly LogLine[]> {
    const hasTerminal = task.spec.ContainerSpec?.TTY === true;
    return containerLogs({ engine: this.#engine, container: taskName(task), hasTerminal, wish, signal });
  }

  async remove(taskId: string): Promise<void> {
    this.#fresh.delete(taskId);
    for (const { id, sandbox, isRunning } of await this.#watch.list(taskId)) {
      // A leftover gets the engine's default grace period; the forced removal covers a failure.
      if (isRunning) await this.#engine.call({ method: "POST", path: `/containers/${id}/stop` });
      if (sandbox !== undefined) this.#sandboxes.adopt(taskId, sandbox);
      await refused(() => this.#engine.ask({ method: "DELETE", path: `/containers/${id}?force=1&v=1` }), { but: [404, 409] }); // gone, or going
    }
    if (this.#with.files.fixedOwner !== undefined) await removePayloadWriter(this.#engine, taskId);
    this.#sandboxes.release(taskId);
    await this.#with.files.remove(taskId);
  }

  /** For a node that leaves its cluster, after its tasks. */
  async removeSandboxes(): Promise<void> {
    await this.#sandboxes.removeAll();
  }

  async existing(): Promise<readonly string[]> {
    return (await this.#watch.list()).map(({ taskId }) => taskId);
  }

  async reconcile(ended: readonly TaskRow[]): Promise<void> {
    await this.#with.formerNodes.removeContainers();
    const containers = await this.#watch.list();
    const running = new Set(containers.filter(({ isRunning }) => isRunning).map(({ taskId }) => taskId));
    // Covers an exit whose event was lost.
    this.#watch.notifyAll(running);
    const revived = ended.filter(({ id }) => running.has(id));
    for (const { id } of revived) this.#with.logger.info("Stopping the container of a task that has ended", { task: id });
    await Promise.all(revived.map((task) => this.#end(task)));
  }

  get lostReason(): string | undefined {
    const { outage } = this.#with.monitor;
    return outage?.isLost === true ? outage.reason : undefined;
  }

  async keepNetworks(ids: ReadonlySet<string>): Promise<void> {
    await this.#networks.keepOnly(ids);
  }

  /** Creates the container. `pullError` explains why the engine does not have the image. */
  async #create(
    task: TaskRow,
    { body, pullError, signal }: { readonly body: ReturnType<typeof containerOf>; readonly pullError: Error | undefined; readonly signal: AbortSignal },
  ): Promise<void> {
    const call = { method: "POST", path: `/containers/create?name=${encodeURIComponent(taskName(task))}`, body, signal };
    try {
      // 409: an earlier attempt has created it.
      const created = await refused(() => this.#engine.ask(call), { but: [409] });
      if (created !== undefined) this.#fresh.add(task.id);
    } catch (error) {
      if (pullError === undefined || !isStatus(error, 404)) throw error;
      throw new TaskFault(`${messageOf(error)}; it cannot be pulled: ${pullError.message}`, { cause: pullError });
    }
  }

  async #end(task: TaskRow): Promise<void> {
    const grace = task.spec.ContainerSpec?.StopGracePeriod;
    const graceMs = grace === undefined ? STOP_GRACE_MS : grace / 1e6;
    await this.#engine.ask({ method: "POST", path: `/containers/${taskName(task)}/stop?t=${Math.ceil(graceMs / 1000)}`, timeoutMs: graceMs + STOP_EXTRA_MS });
  }

  async #inspect(task: TaskRow, signal: AbortSignal | undefined): Promise<Inspected> {
    const seen = inspectedOf(await this.#engine.object({ method: "GET", path: `/containers/${taskName(task)}/json`, signal }));
    if (seen.sandbox !== undefined) this.#sandboxes.adopt(task.id, seen.sandbox);
    return seen;
  }

  async #writePayloads(work: Work): Promise<void> {
    const whole = expanded(work.task, await this.#with.node());
    try {
      const payloads = await this.#with.files.write(work, whole, ({ file }) => file);
      const directory = await this.#with.files.folderOf(work.task.id);
      if (payloads.length > 0) await writeThroughEngine(this.#engine, { task: work.task, directory, payloads });
    } catch (error) {
      if (isPassing(error)) throw error;
      throw new TaskFault(START_FAILED + messageOf(error), { cause: error });
    }
  }
}

const START_FAILED = "starting container failed: ";

/** Makes what the engine refuses the task's fault, in the engine's words. Statuses in `but` are no refusal. */
async function refused<T>(
  run: () => Promise<T>,
  { but = [], prefix = "" }: { readonly but?: readonly number[]; readonly prefix?: string },
): Promise<T | undefined> {
  try {
    return await run();
  } catch (error) {
    if (!(error instanceof EngineFault) || error.status === 503) throw error;
    if (but.includes(error.status)) return undefined;
    throw new TaskFault(prefix + error.message, { cause: error });
  }
}

function isStatus(error: unknown, status: number): boolean {
  const fault = error instanceof TaskFault ? error.cause : error;
  return fault instanceof EngineFault && fault.status === status;
}

/** Somebody has removed the container: its end has been told, or it was by force. */
function removed(error: unknown, { status }: TaskRow, { exitCode }: Changes): Pick<Inspected, "running" | "health" | "error" | "sandbox" | "facts"> {
  if (!isStatus(error, 404)) throw error;
  const facts = { containerId: status.containerId, pid: 0, exitCode: exitCode ?? KILLED, ports: status.ports, address: "", hasHealthCheck: false };
  return { running: false, health: "none", error: "", sandbox: undefined, facts };
}

/** Docker docs, secrets and configs: relative names lie below a folder of their kind. */
function targetOf({ kind, target }: Payload): string {
  if (target.startsWith("/")) return target;
  return kind === "secret" ? `/run/secrets/${target}` : `/${target}`;
}
