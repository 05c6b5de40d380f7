import { passBugs } from "../base/assert.ts";
import { inBackground } from "../base/background.ts";
import { messageOf } from "../base/errors.ts";
import { type Clock, type Files, type Logger, type Metrics, type Network, type Processes, pause, type Random, type TcpSockets } from "../platform/index.ts";
import { FOLLOW_BUSY_MS, FOLLOW_CLOSED_MS, FOLLOW_MS, FOLLOW_REST, FOLLOW_REST_MAX_MS, REMEMBER_MS, RETRY_MAX_MS, RETRY_MIN_MS } from "./limits.ts";
import { PathChoice, type TrafficPath } from "./path-choice.ts";
import type { TrafficPort, VirtualAddresses } from "./ports.ts";
import { PublishedPorts } from "./published-ports.ts";
import { Relays } from "./relays.ts";
import { type Known, SavedTable } from "./saved-table.ts";
import type { ServiceNames } from "./service-names.ts";
import { Table } from "./table.ts";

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
  readonly path: TrafficPath;
  readonly processes: Processes;
  /** Opens what connections are relayed by: `TcpSockets.open`. With `undefined`, Node's own sockets do. */
  readonly openSockets: () => Promise<TcpSockets | undefined>;
  /** Of containers on this node; `undefined`: they have none. */
  readonly virtualAddresses?: VirtualAddresses | undefined;
}

/** Brings clients of published ports to the tasks of their services. */
export class Traffic implements AsyncDisposable {
  readonly #with: TrafficOptions;
  readonly #table: Table;
  readonly #relays = new Relays();
  readonly #ports: PublishedPorts;
  readonly #sockets: Promise<TcpSockets | undefined>;
  readonly #saved: SavedTable;
  readonly #remembering: Disposable;
  readonly #choice: PathChoice;
  /** Of this node in the swarm. */
  #nodeId = "";
  /** Somebody has said where tasks are, or that there are none for this node. */
  #heard = false;

  constructor(options: TrafficOptions) {
    this.#with = options;
    this.#table = new Table(options.virtualAddresses);
    this.#sockets = options.openSockets();
    const onOpen = (): void => inBackground(this.#tellKernel(), this.#failed);
    this.#ports = new PublishedPorts({ ...options, relays: this.#relays, sockets: this.#sockets, onOpen });
    this.#saved = new SavedTable(options);
    const known = this.#saved.read();
    const hadRules = known.then((before) => before?.kernel === true);
    this.#choice = new PathChoice({ ...options, hadRules, onChange: () => inBackground(this.#saveChoice(known), this.#failed) });
    inBackground(this.#choice.takeOver(), this.#failed);
    this.#remembering = options.clock.after(REMEMBER_MS, () => inBackground(this.#remember(known), this.#failed));
  }

  /** Who brings connections to tasks on this node, unless the labels of a service call for the other. */
  path(): Promise<"agent" | "kernel"> {
    return this.#choice.usual();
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
    this.#table.clear();
    this.#save();
    const nothing = { whole: true, services: [], removed: [] };
    this.#ports.update(nothing, "");
    inBackground(Promise.resolve(this.#with.virtualAddresses?.update(nothing, "")), this.#failed);
    inBackground(this.#tellKernel(), this.#failed);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#remembering[Symbol.dispose]();
    await this.#ports[Symbol.asyncDispose]();
    await this.#choice[Symbol.asyncDispose]();
    this.#relays.closeAll();
    (await this.#sockets)?.[Symbol.dispose]();
    await this.#saved.flush();
  }

  async #follow(port: TrafficPort, signal: AbortSignal): Promise<void> {
    const { clock, logger } = this.#with;
    let seen = "";
    for (let waitMs = RETRY_MIN_MS; !signal.aborted; ) {
      try {
        const busy = [...this.#relays.busy((taskId) => this.#table.has(taskId)), ...this.#choice.busy];
        const { closed, opening } = this.#ports;
        const pauseMs = busy.length > 0 || opening ? FOLLOW_BUSY_MS : Object.keys(closed).length > 0 ? FOLLOW_CLOSED_MS : FOLLOW_MS;
        const told = await port.changes({ seen, busy, closed, partial: true, waitMs: pauseMs });
        let tookMs = -clock.now();
        const changes = this.#table.completed(told);
        tookMs += clock.now();
        if (signal.aborted) return;
        waitMs = RETRY_MIN_MS;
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
    return { nodeId: this.#nodeId, kernel: this.#choice.hasRules, services: this.#table.services };
  }

  /** Written at once: if this agent is killed, the next one has to know that there are rules. */
  async #saveChoice(reading: Promise<Known | undefined>): Promise<void> {
    const known = await reading;
    this.#saved.save(() => (this.#heard || known === undefined ? this.#known() : { ...known, kernel: this.#choice.hasRules }));
    await this.#saved.flush();
  }

  readonly #failed = (error: unknown): void => this.#with.logger.error("Cannot balance traffic", { error: messageOf(error) });

  #tellKernel(): Promise<void> {
    return this.#choice.update((only) => this.#ports.kernelRoutes(only));
  }
}
