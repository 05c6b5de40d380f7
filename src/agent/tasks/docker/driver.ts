import { DockerApiError, type Engine } from "../../../lib/docker-client/index.ts";
import type { Clock, Logger } from "../../../lib/platform/index.ts";
import { unlessAborted } from "../../../lib/util/abort.ts";
import { getErrorMessage } from "../../../lib/util/errors.ts";
import type { Scope } from "../../../lib/util/scope.ts";
import type { LogLine, TaskLogOptions } from "../../../model/index.ts";
import { type NodeDescription, type TaskRow, taskName } from "../../../model/index.ts";
import { isTransient, TaskError } from "../errors.ts";
import { expandTaskSpec } from "../expand-spec.ts";
import type {
  SharedNetworks,
  TaskAssignment,
  TaskDriver,
  TaskExit,
  TaskRuntimeInfo,
} from "../interfaces.ts";
import { CONTAINER_STOP_TIMEOUT_MARGIN_MS, KILLED_EXIT_CODE, STOP_GRACE_MS } from "../limits.ts";
import { listPayloads, type TaskFiles, type TaskPayload } from "../payloads.ts";
import { ContainerNameReporter } from "./attached-names.ts";
import { buildContainerConfig } from "./container.ts";
import { type ContainerState, parseContainerState } from "./container-state.ts";
import type { FormerNodeCleaner } from "./former-nodes.ts";
import { ImagePuller } from "./images.ts";
import { streamContainerLogs } from "./logs.ts";
import type { EngineMonitor } from "./monitor.ts";
import { EngineNetworks } from "./networks.ts";
import { removePayloadWriter, writePayloadsViaDocker } from "./payload-writer.ts";
import { canUseSandbox, SandboxPool } from "./sandboxes.ts";
import { type ContainerSubscription, ContainerWatch } from "./watch.ts";

export interface EngineDriverOptions {
  readonly engine: Engine;
  readonly monitor: EngineMonitor;
  readonly formerNodes: FormerNodeCleaner;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly nodeId: string;
  readonly files: TaskFiles;
  readonly sharedNetworks: SharedNetworks | undefined;
  readonly spareSandboxes: number;
  node(): Promise<NodeDescription>;
}

/**
 * Runs tasks as Docker containers. Container names are derived from tasks, so every step is
 * idempotent.
 */
export class EngineDriver implements TaskDriver {
  readonly #options: EngineDriverOptions;
  readonly #engine: Engine;
  readonly #watch: ContainerWatch;
  readonly #sandboxes: SandboxPool;
  readonly #images: ImagePuller;
  readonly #networks: EngineNetworks;
  /** Tasks whose containers were just created and therefore cannot have been started. */
  readonly #fresh = new Set<string>();

  constructor(scope: Scope, options: EngineDriverOptions) {
    this.#options = options;
    this.#engine = options.engine;
    this.#watch = new ContainerWatch(scope, {
      ...options,
      taskIn: (sandbox) => this.#sandboxes.findTask(sandbox),
    });
    this.#sandboxes = new SandboxPool(scope, { ...options, watch: this.#watch });
    this.#images = new ImagePuller(options);
    this.#networks = new EngineNetworks(scope, options);
    const { sharedNetworks } = options;
    if (sharedNetworks !== undefined)
      new ContainerNameReporter(scope, { ...options, sharedNetworks });
  }

  async prepare(work: TaskAssignment, signal: AbortSignal): Promise<void> {
    const { task } = work;
    const { spec } = expandTaskSpec(task, await this.#options.node());
    // Containers from this agent's previous node ID may still hold this task's ports, addresses and
    // volumes.
    await unlessAborted(this.#options.formerNodes.removeContainers(), signal);
    const pullError = await this.#images.pullFor(task, spec.Image ?? "", signal);
    const sandbox = canUseSandbox(task, spec) ? await this.#sandboxes.take(task.id) : undefined;
    const attachments = {
      ...(await this.#networks.attach(work)),
      ...(sandbox !== undefined && { mode: `container:${sandbox}` }),
    };
    const payloads = listPayloads(spec);
    // Bind mount sources must exist at creation. Their content is written when the container
    // starts.
    if (payloads.length > 0)
      await this.#options.files.createDirectory(task.id, { uid: -1, gid: -1 });
    for (const { file } of payloads) await this.#options.files.touch(task.id, file);
    const directory = await this.#options.files.getDirectory(task.id);
    const binds = payloads.map((payload) => ({
      Type: "bind",
      Source: `${directory}/${payload.file}`,
      Target: resolveTargetPath(payload),
      ReadOnly: true,
    }));
    await this.#create(task, {
      body: buildContainerConfig(task, { spec, binds, attachments }),
      pullError,
      signal,
    });
    for (const [name, endpoint] of attachments.endpoints.slice(1)) {
      const body = { Container: taskName(task), EndpointConfig: endpoint };
      // Status 403 means that the container is already connected to the network.
      await withTaskError(
        () =>
          this.#engine.request({
            method: "POST",
            path: `/networks/${encodeURIComponent(name)}/connect`,
            body,
            signal,
          }),
        { ignoredStatuses: [403] },
      );
    }
  }

  async start(work: TaskAssignment, signal: AbortSignal): Promise<TaskRuntimeInfo | undefined> {
    using changes = this.#watch.subscribe(work.task.id);
    const path = `/containers/${taskName(work.task)}`;
    let state = this.#fresh.delete(work.task.id)
      ? undefined
      : await this.#inspect(work.task, signal);
    if (state === undefined || !state.started) {
      await this.#writePayloads(work);
      await withTaskError(
        () =>
          this.#sandboxes.pauseDuring(
            this.#engine.request({ method: "POST", path: `${path}/start`, signal }),
          ),
        { prefix: START_FAILED },
      );
      state = await this.#inspect(work.task, signal);
    }
    while (state.running && state.health === "starting") {
      await changes.next(signal);
      state = await this.#inspect(work.task, signal);
    }
    if (!state.running || state.health === "unhealthy") return undefined;
    return state.sandbox === undefined
      ? state.facts
      : {
          ...state.facts,
          address: (await this.#sandboxes.inspect(state.sandbox))?.facts.address ?? "",
        };
  }

  async ended({ task }: TaskAssignment, signal: AbortSignal): Promise<TaskExit> {
    using changes = this.#watch.subscribe(task.id);
    let error = "";
    for (;;) {
      const state = await this.#inspect(task, signal).catch((error: unknown) =>
        inspectRemoved(error, task, changes),
      );
      if (!state.running) {
        this.#sandboxes.release(task.id);
        await this.#options.files.remove(task.id);
        return { facts: state.facts, fault: error || state.error };
      }
      if (state.health === "unhealthy") {
        error = "dockerexec: unhealthy container";
        await this.#stopContainer(task);
      } else if (
        state.sandbox !== undefined &&
        (await this.#sandboxes.inspect(state.sandbox))?.running !== true
      ) {
        error = "the sandbox that held its network has ended";
        await this.#stopContainer(task);
      } else await changes.next(signal);
    }
  }

  async stop({ task }: TaskAssignment): Promise<TaskRuntimeInfo | undefined> {
    try {
      await this.#stopContainer(task);
      await this.#options.files.remove(task.id);
      const state = await this.#inspect(task, undefined);
      this.#sandboxes.release(task.id);
      return state.started ? state.facts : undefined;
    } catch (error) {
      if (isStatus(error, 404)) return undefined;
      throw error;
    }
  }

  logs(
    task: TaskRow,
    options: TaskLogOptions,
    signal: AbortSignal,
  ): AsyncIterable<readonly LogLine[]> {
    const hasTerminal = task.spec.ContainerSpec?.TTY === true;
    return streamContainerLogs({
      engine: this.#engine,
      container: taskName(task),
      hasTerminal,
      logOptions: options,
      signal,
    });
  }

  async remove(taskId: string): Promise<void> {
    this.#fresh.delete(taskId);
    for (const { id, sandbox, isRunning } of await this.#watch.list(taskId)) {
      // Stop a leftover container with Docker's default grace period. If that fails, the forced
      // removal below kills it.
      if (isRunning) await this.#engine.call({ method: "POST", path: `/containers/${id}/stop` });
      if (sandbox !== undefined) this.#sandboxes.adopt(taskId, sandbox);
      // Already removed, or being removed.
      await withTaskError(
        () => this.#engine.request({ method: "DELETE", path: `/containers/${id}?force=1&v=1` }),
        { ignoredStatuses: [404, 409] },
      );
    }
    if (this.#options.files.fixedOwner !== undefined)
      await removePayloadWriter(this.#engine, taskId);
    this.#sandboxes.release(taskId);
    await this.#options.files.remove(taskId);
  }

  /** Removes all sandboxes. Called after the tasks are removed when the node leaves its cluster. */
  async removeSandboxes(): Promise<void> {
    await this.#sandboxes.removeAll();
  }

  async listTaskIds(): Promise<readonly string[]> {
    return (await this.#watch.list()).map(({ taskId }) => taskId);
  }

  async reconcile(ended: readonly TaskRow[]): Promise<void> {
    await this.#options.formerNodes.removeContainers();
    const containers = await this.#watch.list();
    const running = new Set(
      containers.filter(({ isRunning }) => isRunning).map(({ taskId }) => taskId),
    );
    // Re-inspect containers that are not running, in case an exit event was missed.
    this.#watch.notifyAll(running);
    const revived = ended.filter(({ id }) => running.has(id));
    for (const { id } of revived)
      this.#options.logger.info("Stopping the container of a task that has ended", { task: id });
    await Promise.all(revived.map((task) => this.#stopContainer(task)));
  }

  get lostReason(): string | undefined {
    const { outage } = this.#options.monitor;
    return outage?.isLost === true ? outage.reason : undefined;
  }

  async keepNetworks(ids: ReadonlySet<string>): Promise<void> {
    await this.#networks.keepOnly(ids);
  }

  /**
   * Creates the container. `pullError` is the error from the image pull, reported if the image is
   * missing.
   */
  async #create(
    task: TaskRow,
    {
      body,
      pullError,
      signal,
    }: {
      readonly body: ReturnType<typeof buildContainerConfig>;
      readonly pullError: Error | undefined;
      readonly signal: AbortSignal;
    },
  ): Promise<void> {
    const call = {
      method: "POST",
      path: `/containers/create?name=${encodeURIComponent(taskName(task))}`,
      body,
      signal,
    };
    try {
      // Status 409 means that an earlier attempt already created the container.
      const created = await withTaskError(() => this.#engine.request(call), {
        ignoredStatuses: [409],
      });
      if (created !== undefined) this.#fresh.add(task.id);
    } catch (error) {
      if (pullError === undefined || !isStatus(error, 404)) throw error;
      throw new TaskError(`${getErrorMessage(error)}; it cannot be pulled: ${pullError.message}`, {
        cause: pullError,
      });
    }
  }

  async #stopContainer(task: TaskRow): Promise<void> {
    const grace = task.spec.ContainerSpec?.StopGracePeriod;
    const graceMs = grace === undefined ? STOP_GRACE_MS : grace / 1e6;
    await this.#engine.request({
      method: "POST",
      path: `/containers/${taskName(task)}/stop?t=${Math.ceil(graceMs / 1000)}`,
      timeoutMs: graceMs + CONTAINER_STOP_TIMEOUT_MARGIN_MS,
    });
  }

  async #inspect(task: TaskRow, signal: AbortSignal | undefined): Promise<ContainerState> {
    const state = parseContainerState(
      await this.#engine.object({
        method: "GET",
        path: `/containers/${taskName(task)}/json`,
        signal,
      }),
    );
    if (state.sandbox !== undefined) this.#sandboxes.adopt(task.id, state.sandbox);
    return state;
  }

  async #writePayloads(work: TaskAssignment): Promise<void> {
    const expansion = expandTaskSpec(work.task, await this.#options.node());
    try {
      const payloads = await this.#options.files.write(work, expansion, ({ file }) => file);
      const directory = await this.#options.files.getDirectory(work.task.id);
      if (payloads.length > 0)
        await writePayloadsViaDocker(this.#engine, { task: work.task, directory, payloads });
    } catch (error) {
      if (isTransient(error)) throw error;
      throw new TaskError(START_FAILED + getErrorMessage(error), { cause: error });
    }
  }
}

const START_FAILED = "starting container failed: ";

/**
 * Converts a Docker API error to a `TaskError` with the engine's message. Statuses in `but` are
 * ignored.
 */
async function withTaskError<T>(
  run: () => Promise<T>,
  {
    ignoredStatuses = [],
    prefix = "",
  }: { readonly ignoredStatuses?: readonly number[]; readonly prefix?: string },
): Promise<T | undefined> {
  try {
    return await run();
  } catch (error) {
    if (!(error instanceof DockerApiError) || error.status === 503) throw error;
    if (ignoredStatuses.includes(error.status)) return undefined;
    throw new TaskError(prefix + error.message, { cause: error });
  }
}

function isStatus(error: unknown, status: number): boolean {
  const fault = error instanceof TaskError ? error.cause : error;
  return fault instanceof DockerApiError && fault.status === status;
}

/**
 * Returns the state of a container that was removed externally, using the exit code from its event
 * or else assuming that it was killed.
 */
function inspectRemoved(
  error: unknown,
  { status }: TaskRow,
  { exitCode }: ContainerSubscription,
): Pick<ContainerState, "running" | "health" | "error" | "sandbox" | "facts"> {
  if (!isStatus(error, 404)) throw error;
  const info = {
    containerId: status.containerId,
    pid: 0,
    exitCode: exitCode ?? KILLED_EXIT_CODE,
    ports: status.ports,
    address: "",
    hasHealthCheck: false,
  };
  return { running: false, health: "none", error: "", sandbox: undefined, facts: info };
}

/**
 * Resolves a secret's or config's mount path. As in Docker, relative secret paths are under
 * `/run/secrets` and relative config paths under `/`.
 */
function resolveTargetPath({ kind, target }: TaskPayload): string {
  if (target.startsWith("/")) return target;
  return kind === "secret" ? `/run/secrets/${target}` : `/${target}`;
}
