import type { RaftNode, StateMachine } from "../../../src/cluster/raft/index.ts";
import {
  type NodePlatform,
  type RunningServer,
  startServerAgent,
} from "../../../src/daemon/roles/index.ts";
import type { OutboundHttpClient } from "../../../src/lib/platform/index.ts";
import { KvorumError } from "../../../src/lib/util/errors.ts";
import { asNodeId, type NodeId } from "../../../src/lib/util/ids.ts";
import type { RpcBackend } from "../../../src/model/index.ts";
import type { OrchestratorFactory, StateEventPublisher } from "../../../src/server/index.ts";
import type { StateStore } from "../../../src/server/state/index.ts";
import type { RaftInvariants } from "../checkers/raft-rules.ts";
import { SimProcess } from "../engine/process.ts";
import type { SimRandom } from "../engine/random.ts";
import type { Scheduler } from "../engine/scheduler.ts";
import type { FaultProfile } from "../fault-profile.ts";
import type { FaultTarget } from "../faults.ts";
import { SimDisk } from "../platform/disk.ts";
import { FileImage, SimFiles } from "../platform/files.ts";
import type { Links } from "../platform/links.ts";
import { NO_METRICS, simLog } from "../platform/log.ts";
import type { SimInternet } from "../platform/network.ts";
import { RaftImage } from "../platform/raft-image.ts";
import { SimRaftStorage } from "../platform/raft-storage.ts";
import { observeMachine } from "./observed-machine.ts";
import { buildSimConfig } from "./settings.ts";
import type { ServerEndpoint } from "./store-client.ts";

const SERVER_PORT = 8300;
/**
 * The shutdown timeout. It is long enough to cover a leadership transfer, a slow disk and an
 * event-loop stall.
 */
const STOP_WITHIN_MS = 20_000;

/** Hooks for injecting bugs into a server. */
export interface ServerBugHooks {
  readonly backend?: (backend: RpcBackend, process: SimProcess) => RpcBackend;
  readonly hub?: (hub: StateEventPublisher, process: SimProcess) => void;
  readonly machine?: (machine: StateMachine, process: SimProcess) => StateMachine;
  readonly started?: (process: SimProcess) => void;
}

export interface SimServerDeps {
  readonly scheduler: Scheduler;
  readonly internet: SimInternet;
  readonly links: Links;
  readonly random: SimRandom;
  readonly weather: FaultProfile;
  readonly rules: RaftInvariants;
  readonly images: Map<NodeId, RaftImage>;
  readonly plants: ServerBugHooks;
  readonly orchestrator: OrchestratorFactory | undefined;
  /** Hosts of all servers, if they form a LAN gossip pool. */
  readonly pool: readonly string[] | undefined;
  /** Creates the client through which a server sends notifications. */
  readonly web?: (process: SimProcess) => OutboundHttpClient;
}

interface Running {
  readonly node: RunningServer;
  readonly backend: RpcBackend;
}

export function getSimHost(number: number): string {
  return `10.0.0.${number}`;
}

/**
 * A full server (Raft, state, RPC and endpoints) on the simulated platform. Its disk persists
 * across restarts.
 */
export class SimServer implements FaultTarget, ServerEndpoint {
  readonly host: string;
  readonly disk: SimDisk;
  readonly #deps: SimServerDeps;
  readonly #number: number;
  #id: NodeId;
  #generation = 0;
  #image = new RaftImage();
  #files = new FileImage();
  #process: SimProcess | undefined;
  #running: Running | undefined;
  readonly #deathsMs: number[] = [];

  constructor(number: number, parts: SimServerDeps) {
    this.#number = number;
    this.#deps = parts;
    this.#id = this.#newId();
    this.host = getSimHost(number);
    this.disk = new SimDisk(parts.random.fork(`disk ${number}`), parts.weather);
  }

  get id(): NodeId {
    return this.#id;
  }

  get name(): string {
    return `s${this.#number}`;
  }

  get address(): string {
    return `${this.host}:${SERVER_PORT}`;
  }

  get process(): SimProcess | undefined {
    return this.#process;
  }

  get raft(): RaftNode | undefined {
    return this.#running?.node.raft;
  }

  get state(): StateStore | undefined {
    return this.#running?.node.state;
  }

  /** The agent's local state, once available. */
  get local(): RunningServer["local"] {
    return this.#running?.node.local;
  }

  /**
   * Maps the name of each LAN gossip member to its status. Returns `undefined` if the server has no
   * gossip pool.
   */
  get pool(): ReadonlyMap<string, string> | undefined {
    const members = this.#running?.node.pools?.lan.members();
    return members === undefined
      ? undefined
      : new Map(members.map(({ name, status }) => [name, status]));
  }

  get backend(): RpcBackend | undefined {
    return this.#running?.backend;
  }

  get leads(): boolean {
    return this.raft?.status().role === "leader";
  }

  start(): void {
    if (this.#process !== undefined) return;
    const { scheduler, links } = this.#deps;
    const process = new SimProcess(scheduler, this.name, this.#number);
    this.#process = process;
    links.powerOn(this.host);
    scheduler.trace(`${this.name} starts`);
    process.schedule(1, "io", () => this.#booted(process, this.#boot(process)));
  }

  crash(powerLoss: boolean): void {
    if (this.#process === undefined) return;
    this.#process.kill();
    this.#deathsMs.push(this.#deps.scheduler.now);
    if (powerLoss) this.#deps.links.powerOff(this.host);
    this.#deps.internet.closeAll(this.host);
    this.#process = undefined;
    this.#running = undefined;
  }

  /** Stops the server gracefully and starts it again. */
  restart(): void {
    const { scheduler } = this.#deps;
    const process = this.#process;
    const running = this.#running;
    if (process === undefined || running === undefined) return;
    scheduler.trace(`${this.name} is stopped`);
    this.#running = undefined;
    process.schedule(0, "io", () => {
      running.node[Symbol.asyncDispose]().then(undefined, (error: unknown) =>
        scheduler.fail("stop", String(error)),
      );
    });
    scheduler.scheduleGlobal(STOP_WITHIN_MS, () => {
      if (this.#process === process)
        scheduler.fail("stop", `${this.name} did not stop within ${STOP_WITHIN_MS} ms`);
    });
  }

  reset(): void {
    this.#deps.internet.breakOne(this.host, (count) => this.#deps.random.int(Math.max(1, count)));
  }

  /** Replaces the server with a new machine that has an empty disk and a new ID. */
  wipe(): void {
    this.crash(true);
    this.#deps.images.delete(this.#id);
    this.#image = new RaftImage();
    this.#files = new FileImage();
    this.#id = this.#newId();
  }

  #newId(): NodeId {
    this.#generation++;
    const id = asNodeId(
      `00000000-0000-4000-8000-00000000${`${this.#generation}`.padStart(3, "0")}${this.#number}`,
    );
    this.#deps.images.set(id, this.#image);
    return id;
  }

  /** Returns whether the server crashed or stopped in the given interval. */
  diedIn(fromMs: number, toMs: number): boolean {
    return this.#deathsMs.some((deathMs) => deathMs >= fromMs && deathMs <= toMs);
  }

  #booted(process: SimProcess, boot: Promise<void>): void {
    boot.catch((error: unknown) => {
      if (!process.alive) return;
      if (error instanceof KvorumError && (error.code === "disk" || error.code === "unavailable"))
        this.#stopped(process, error.message);
      else
        this.#deps.scheduler.fail(
          "start",
          `${this.name}: ${error instanceof Error ? error.stack : String(error)}`,
        );
    });
  }

  async #boot(process: SimProcess): Promise<void> {
    const { scheduler, internet, random, rules, plants } = this.#deps;
    const { id, name } = this;
    const platform: NodePlatform = {
      clock: process,
      random: random.fork(`platform ${name}`),
      network: internet.network(process, this.host),
      files: new SimFiles(this.#files, this.disk, process),
      log: simLog(scheduler, process),
      metrics: NO_METRICS,
      ...(this.#deps.web && { web: this.#deps.web(process) }),
    };
    plants.started?.(process);
    const node = await startServerAgent({
      config: buildSimConfig({
        id,
        name,
        host: this.host,
        address: this.address,
        pool: this.#deps.pool,
      }),
      platform,
      orchestrator: this.#deps.orchestrator,
      openStorage: async () => {
        const raft = new SimRaftStorage({
          image: this.#image,
          disk: this.disk,
          process,
          watcher: rules,
        });
        return { id, raft, [Symbol.asyncDispose]: () => raft[Symbol.asyncDispose]() };
      },
      machineOf: (created) => {
        plants.hub?.(created, process);
        return observeMachine(
          plants.machine?.(created.state, process) ?? created.state,
          process,
          rules,
        );
      },
    });
    node.stopped.then(
      (reason) => this.#stopped(process, reason),
      (error: unknown) => scheduler.fail("stop", String(error)),
    );
    const { raft } = node;
    raft.onLeadership((view) => {
      if (view.role === "leader") rules.leads(id, view.term);
    });
    rules.configured(id, raft.status().configuration);
    raft.onConfiguration((configuration) => rules.configured(id, configuration));
    this.#running = { node, backend: plants.backend?.(node.backend, process) ?? node.backend };
  }

  /** Restarts a stopped server after a delay, as a supervisor would. */
  #stopped(process: SimProcess, why: string): void {
    const { scheduler, random } = this.#deps;
    scheduler.trace(`${this.name} gives up: ${why}`);
    scheduler.scheduleGlobal(0, () => {
      if (this.#process !== process) return;
      this.crash(false);
      scheduler.scheduleGlobal(random.between(50, 500), () => this.start());
    });
  }
}
