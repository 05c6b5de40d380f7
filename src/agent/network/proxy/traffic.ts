import { type Clock, type Files, type Logger, type Metrics, type Network, type Processes, pause, type Random } from "../../../lib/platform/index.ts";
import { passBugs } from "../../../lib/util/assert.ts";
import { inBackground } from "../../../lib/util/background.ts";
import { messageOf } from "../../../lib/util/errors.ts";
import type { TaskRow, TrafficChanges } from "../../../model/index.ts";
import { FOLLOW_BUSY_MS, FOLLOW_CLOSED_MS, FOLLOW_MS, FOLLOW_REST, FOLLOW_REST_MAX_MS, REMEMBER_MS, RETRY_MAX_MS, RETRY_MIN_MS } from "./limits.ts";
import { PathChoice, type TrafficPath } from "./path-choice.ts";
import type { TrafficPort, VirtualAddresses } from "./ports.ts";
import { PublishedPorts } from "./published-ports.ts";
import { Relays } from "./relays.ts";
import { type Known, SavedTable } from "./saved-table.ts";
import type { ServiceNames } from "./service-names.ts";
import { Table } from "./table.ts";
import { TaskPortGuard } from "./task-port-guard.ts";

export interface TrafficOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly network: Network;
  readonly metrics: Metrics;
  readonly logger: Logger;
  readonly files: Files;
  /** Keeps where tasks are over a restart; empty: nothing does. */
  readonly file: string;
  /** Addresses of this node on which ports are published: the first that can be had. */
  readonly hosts: readonly string[];
  /** `undefined`: the agent never reads or changes the host's firewall, and relays every port. */
  readonly firewall: { readonly path: TrafficPath; readonly allowedCidrs: readonly string[] } | undefined;
  readonly processes: Processes;
  /** Of containers on this node; `undefined`: they have none. */
  readonly virtualAddresses?: VirtualAddresses | undefined;
}

/** Brings clients of published ports to the tasks of their services. */
export class Traffic implements AsyncDisposable {
  readonly #with: TrafficOptions;
  readonly #table: Table;
  readonly #relays = new Relays();
  readonly #ports: PublishedPorts;
  readonly #saved: SavedTable;
  readonly #remembering: Disposable;
  readonly #choice: PathChoice | undefined;
  readonly #guard: TaskPortGuard | undefined;
  /** Only a node with tasks behind published ports requests the node addresses, which can be many. */
  #hasHadBackends = false;
  /** Of this node in the swarm. */
  #nodeId = "";
  /** Somebody has said where tasks are, or that there are none for this node. */
  #heard = false;
  /** Incremented by `forget`, after which only a complete table can be applied. */
  #generation = 0;

  constructor(options: TrafficOptions) {
    this.#with = options;
    this.#table = new Table(options.virtualAddresses);
    const onOpen = (): void => inBackground(this.#tellKernel(), this.#failed);
    this.#ports = new PublishedPorts({ ...options, relays: this.#relays, onOpen });
    this.#saved = new SavedTable(options);
    const known = this.#saved.read();
    // Without a data directory the tasks end with the agent, so its rules end too.
    const firewall = options.firewall && { ...options, ...options.firewall, keepRules: options.file !== "" };
    this.#choice = firewall && new PathChoice(firewall);
    this.#guard = firewall && new TaskPortGuard(firewall);
    this.#remembering = options.clock.after(REMEMBER_MS, () => inBackground(this.#remember(known), this.#failed));
  }

  /** Who brings connections to tasks on this node, unless the labels of a service call for the other. */
  async path(): Promise<"agent" | "kernel"> {
    return this.#choice?.usual() ?? "agent";
  }

  /** Sets the tasks that are assigned to this node. */
  setLocalTasks(tasks: readonly TaskRow[]): void {
    this.names.clients = tasks;
    if (this.#guard !== undefined) inBackground(this.#guard.setTasks(tasks), this.#failed);
  }

  /** What containers of this node find under the names of services. */
  get names(): ServiceNames {
    return this.#table.names;
  }

  /** Follows a cluster until it is disposed. What was learned holds until the next one tells otherwise. */
  follow(port: TrafficPort): Disposable {
    const end = new AbortController();
    inBackground(this.#follow(port, end.signal), this.#failed);
    return { [Symbol.dispose]: () => end.abort() };
  }

  /** The node is in no cluster any more. */
  forget(): void {
    this.#heard = true;
    this.#generation += 1;
    this.#table.clear();
    this.setLocalTasks([]);
    this.#save();
    const nothing = { whole: true, services: [], removed: [] };
    this.#ports.update(nothing, "");
    inBackground(Promise.resolve(this.#with.virtualAddresses?.update(nothing, "")), this.#failed);
    inBackground(this.#tellKernel(), this.#failed);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#remembering[Symbol.dispose]();
    // First, so that closing the ports does not remove their rules.
    await Promise.all([this.#choice?.[Symbol.asyncDispose](), this.#guard?.[Symbol.asyncDispose]()]);
    await this.#ports[Symbol.asyncDispose]();
    this.#relays.closeAll();
    await this.#saved.flush();
  }

  async #follow(port: TrafficPort, signal: AbortSignal): Promise<void> {
    const { clock, logger } = this.#with;
    let seen = "";
    let generation = this.#generation;
    for (let waitMs = RETRY_MIN_MS; !signal.aborted; ) {
      try {
        const busy = [...this.#relays.busy((taskId) => this.#table.has(taskId)), ...(this.#choice?.busy ?? [])];
        const { closed, opening } = this.#ports;
        const pauseMs = busy.length > 0 || opening ? FOLLOW_BUSY_MS : Object.keys(closed).length > 0 ? FOLLOW_CLOSED_MS : FOLLOW_MS;
        const nodesDigest = this.#hasHadBackends || this.#guard?.hasPorts === true ? this.#guard?.digest : undefined;
        const told = await port.changes({ seen, busy, closed, partial: true, nodesDigest, waitMs: pauseMs });
        if (generation !== this.#generation) {
          generation = this.#generation;
          seen = "";
          continue;
        }
        if (nodesDigest !== undefined && !signal.aborted) await this.#guard?.setNodes(told.nodes);
        let tookMs = -clock.now();
        const changes = this.#table.completed(told);
        tookMs += clock.now();
        if (signal.aborted) return;
        waitMs = RETRY_MIN_MS;
        this.#hasHadBackends ||= hasBackendOn(port.nodeId, changes);
        if (!changes.whole && changes.services.length + changes.removed.length === 0) {
          seen = changes.seen;
          continue;
        }
        this.#heard = true;
        this.#nodeId = port.nodeId;
        await this.#with.virtualAddresses?.update(changes, port.nodeId); // before names give them
        tookMs -= clock.now();
        this.#table.take(changes);
        this.#ports.update(changes, port.nodeId);
        tookMs += clock.now();
        this.#save();
        await this.#tellKernel(); // the next question says that no task that has gone gets anything
        seen = changes.seen;
        await this.#rest(FOLLOW_REST * tookMs, signal);
      } catch (error) {
        passBugs(error);
        if (signal.aborted) return;
        logger.debug("Cannot learn where tasks are yet", { error: messageOf(error) });
        await pause(clock, waitMs, signal);
        waitMs = Math.min(2 * waitMs, RETRY_MAX_MS);
      }
    }
  }

  async #rest(ms: number, signal: AbortSignal): Promise<void> {
    if (ms >= 1) await pause(this.#with.clock, Math.min(ms, FOLLOW_REST_MAX_MS), signal);
  }

  /** No server has answered yet: goes by what was last known. */
  async #remember(reading: Promise<Known | undefined>): Promise<void> {
    const known = await reading;
    if (known === undefined || this.#heard || known.services.length === 0) return;
    this.#with.logger.info("No server answers yet: bringing traffic to where tasks were", { services: known.services.length });
    const changes = { whole: true, services: known.services, removed: [] };
    this.#nodeId = known.nodeId;
    await this.#with.virtualAddresses?.update(changes, known.nodeId);
    if (this.#heard) return;
    this.#table.take(changes);
    this.names.clients = known.services.flatMap(({ tasks }) => tasks.filter(({ nodeId }) => nodeId === known.nodeId));
    this.#ports.update(changes, known.nodeId);
  }

  #save(): void {
    this.#saved.save(() => this.#known());
  }

  #known(): Known {
    return { nodeId: this.#nodeId, services: this.#table.services };
  }

  readonly #failed = (error: unknown): void => this.#with.logger.error("Cannot balance traffic", { error: messageOf(error) });

  async #tellKernel(): Promise<void> {
    if (this.#choice === undefined) return;
    // After a restart, a port that is still being opened would otherwise lose its rules briefly.
    await this.#ports.settled();
    await this.#choice.update((only) => this.#ports.kernelRoutes(only));
  }
}

function hasBackendOn(nodeId: string, { services }: TrafficChanges): boolean {
  return services.some(({ ports, tasks }) => ports.length > 0 && tasks.some((task) => task.nodeId === nodeId));
}
