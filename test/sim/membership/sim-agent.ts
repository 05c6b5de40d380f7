import type { RuntimeConfig } from "../../../src/daemon/config/index.ts";
import {
  type NodePlatform,
  type RunningClient,
  type RunningServer,
  startClient,
  startServerAgent,
} from "../../../src/daemon/roles/index.ts";
import { asNodeId, type NodeId } from "../../../src/lib/util/ids.ts";
import { createServerConfig } from "../../unit/server/cluster.ts";
import { SimProcess } from "../engine/process.ts";
import type { SimRandom } from "../engine/random.ts";
import { NO_FAULTS } from "../fault-profile.ts";
import { SimDisk } from "../platform/disk.ts";
import { FileImage, SimFiles } from "../platform/files.ts";
import { NO_METRICS, simLog } from "../platform/log.ts";
import type { SimInternet } from "../platform/network.ts";
import { RaftImage } from "../platform/raft-image.ts";
import { SimRaftStorage } from "../platform/raft-storage.ts";
import { getSimHost } from "../server/sim-server.ts";

const SERVER_PORT = 8300;
const GOSSIP_PORT = 8301;
const WAN_PORT = 8302;
const DEFAULT_TIMING = {
  gossipIntervalMs: undefined,
  gossipNodes: undefined,
  probeIntervalMs: undefined,
  probeTimeoutMs: undefined,
  suspicionMult: undefined,
  retransmitMult: undefined,
};

export interface SimAgentDeps {
  readonly internet: SimInternet;
  readonly random: SimRandom;
  /** The number of servers. They have the lowest agent numbers. */
  readonly servers: number;
  readonly cleanupDeadServers: boolean;
  readonly hasWan: boolean;
}

/** A server or client agent with production timeouts. Its disk persists across restarts. */
export class SimAgent {
  readonly id: NodeId;
  readonly name: string;
  readonly isServer: boolean;
  /** The agent, from the end of its startup until it begins to stop or leave. */
  running: RunningServer | RunningClient | undefined;
  /** The agent's services and checks, until its process ends. */
  local: RunningClient["local"];
  readonly #number: number;
  readonly #host: string;
  readonly #deps: SimAgentDeps;
  readonly #disk: SimDisk;
  readonly #files = new FileImage();
  readonly #image = new RaftImage();
  #process: SimProcess | undefined;

  constructor(number: number, deps: SimAgentDeps, replaced?: SimAgent) {
    this.#number = number;
    this.#deps = deps;
    this.#host = getSimHost(number);
    this.#disk = new SimDisk(deps.random.fork("disk"), NO_FAULTS);
    this.id = asNodeId(`00000000-0000-4000-8000-${`${number}`.padStart(12, "0")}`);
    this.isServer = replaced?.isServer ?? number <= deps.servers;
    this.name = replaced?.name ?? `${this.isServer ? "s" : "c"}${number}`;
  }

  /** The running agent, if it is a server. */
  get server(): RunningServer | undefined {
    return this.running !== undefined && "raft" in this.running ? this.running : undefined;
  }

  get isDown(): boolean {
    return this.#process === undefined;
  }

  start(): void {
    if (this.#process !== undefined) return;
    const { scheduler, links } = this.#deps.internet;
    const process = new SimProcess(scheduler, this.name, this.#number);
    this.#process = process;
    links.powerOn(this.#host);
    scheduler.trace(`${this.name} starts`);
    process.schedule(1, "io", () => this.#expectSuccess(this.#boot(process)));
  }

  kill(isPowerLoss: boolean): void {
    if (this.#process === undefined) return;
    const { internet } = this.#deps;
    internet.scheduler.trace(`${this.name} is down`);
    this.#process.kill();
    if (isPowerLoss) internet.links.powerOff(this.#host);
    internet.closeAll(this.#host);
    this.#process = undefined;
    this.local = undefined;
    this.running = undefined;
  }

  /** Returns an agent with the same name and role on a new machine. */
  createReplacement(number: number): SimAgent {
    return new SimAgent(number, this.#deps, this);
  }

  /** Cuts the agent off from the others until the returned function is called. */
  unplug(others: readonly SimAgent[]): () => void {
    const { links } = this.#deps.internet;
    const cuts = others
      .filter((other) => other !== this)
      .flatMap((other) => [links.cut(this.#host, other.#host), links.cut(other.#host, this.#host)]);
    return () => {
      for (const cut of cuts) cut[Symbol.dispose]();
    };
  }

  /** Stops the agent gracefully, with or without leaving the cluster. */
  stop(leaves: boolean): void {
    const agent = this.running;
    if (agent === undefined) return;
    this.running = undefined;
    this.#deps.internet.scheduler.trace(`${this.name} ${leaves ? "leaves" : "stops"}`);
    this.#expectSuccess(leaves ? agent.leave() : agent[Symbol.asyncDispose]());
  }

  #expectSuccess(work: PromiseLike<unknown>): void {
    work.then(undefined, (error: unknown) =>
      this.#deps.internet.scheduler.fail("agent", `${this.name}: ${String(error)}`),
    );
  }

  async #boot(process: SimProcess): Promise<void> {
    const { internet, random } = this.#deps;
    const platform: NodePlatform = {
      clock: process,
      random: random.fork("platform"),
      network: internet.network(process, this.#host),
      files: new SimFiles(this.#files, this.#disk, process),
      log: simLog(internet.scheduler, process),
      metrics: NO_METRICS,
    };
    const config = this.#buildConfig();
    const openStorage = async () => {
      const raft = new SimRaftStorage({ image: this.#image, disk: this.#disk, process });
      return { id: this.id, raft, [Symbol.asyncDispose]: () => raft[Symbol.asyncDispose]() };
    };
    const agent = await (this.isServer
      ? startServerAgent({ config, platform, openStorage })
      : startClient({ config, platform }));
    if (this.#process !== process) return;
    this.running = agent;
    this.local = agent.local;
    await agent.stopped;
    if (this.#process === process) this.kill(false);
  }

  #buildConfig(): RuntimeConfig {
    const { servers, cleanupDeadServers, hasWan } = this.#deps;
    const base = createServerConfig(1);
    const gossipAddress = `${this.#host}:${GOSSIP_PORT}`;
    const rpcAddress = `${this.#host}:${SERVER_PORT}`;
    const lan = {
      bind: gossipAddress,
      advertise: gossipAddress,
      allowedNetworks: [],
      reconnectTimeoutMs: 72 * 3_600_000,
      timing: DEFAULT_TIMING,
    };
    const wanAddress = `${this.#host}:${WAN_PORT}`;
    const wan = hasWan ? { ...lan, bind: wanAddress, advertise: wanAddress } : undefined;
    const retryJoin = Array.from({ length: servers }, (_, at) => getSimHost(at + 1))
      .filter((host) => host !== this.#host)
      .map((host) => `${host}:${GOSSIP_PORT}`);
    return {
      ...base,
      server: this.isServer,
      bootstrap: this.isServer && servers === 1,
      bootstrapExpect: this.isServer && servers > 1 ? servers : 0,
      nodeId: this.id,
      nodeName: this.name,
      dataDir: "/data",
      advertiseAddr: this.#host,
      rpcBind: rpcAddress,
      rpcAdvertise: rpcAddress,
      leaveDrainTimeMs: 5_000,
      gossip: { ...base.gossip, lan, wan },
      join: { ...base.join, retryJoin, retryIntervalMs: 5_000 },
      raft: { ...base.raft, multiplier: 5 },
      autopilot: { ...base.autopilot, cleanupDeadServers, serverStabilizationTimeMs: 1_000 },
      agent: { ...base.agent, fullSyncIntervalMs: 60_000 },
    };
  }
}
