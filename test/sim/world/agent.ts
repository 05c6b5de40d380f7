import { connect } from "node:net";
import { connect as connectTls } from "node:tls";
import type { DecodedPacket, RecordType } from "dns-packet";
import type { StateMachine } from "../../../src/cluster/raft/index.ts";
import type { ConfigOverride, RuntimeConfig } from "../../../src/daemon/config/index.ts";
import { type AgentProcess, startAgentProcess } from "../../../src/daemon/lifecycle/start.ts";
import type { RunningClient, RunningServer } from "../../../src/daemon/roles/index.ts";
import type { OpenedStorage, OpenStorageOptions } from "../../../src/daemon/roles/options.ts";
import { openNodeStorage } from "../../../src/daemon/roles/storage.ts";
import { JobSupervisor } from "../../../src/lib/platform/index.ts";
import type { StopSignal } from "../../../src/lib/platform/interfaces.ts";
import { KvorumError } from "../../../src/lib/util/errors.ts";
import { asNodeId, type NodeId } from "../../../src/lib/util/ids.ts";
import { generateUuid, type StateEventPublisher } from "../../../src/server/index.ts";
import { getEntryLogVersion } from "../../../src/server/state/index.ts";
import type { ChangeMirror } from "../../support/change-mirror.ts";
import type { EpochInvariants } from "../checkers/epoch-rules.ts";
import { StorageLedger } from "../checkers/storage-ledger.ts";
import { SimDisk } from "../disk/disk.ts";
import { createProcessFiles } from "../disk/process-files.ts";
import { SimProcess } from "../engine/process.ts";
import type { SimRandom } from "../engine/random.ts";
import type { FaultTarget } from "../faults.ts";
import { NO_METRICS, simLog } from "../platform/log.ts";
import type { SocketNetwork } from "../sandbox/socket-network.ts";
import { createHostServices } from "./host.ts";
import type {
  AgentPlatform,
  AgentRun,
  FaultRecord,
  FeatureRun,
  HttpRequestOptions,
  HttpResult,
  World,
  WorldAgent,
} from "./interfaces.ts";
import { observeStamps } from "./leader-stamps.ts";
import { observeMachine } from "./observed-machine.ts";
import { sendDnsQuery, sendHttpRequest } from "./requests.ts";
import { buildSettings, listInterfaces, loadSettings, PORTS } from "./settings.ts";

/** Covers a leave, a leadership transfer, a slow disk and pauses. */
const STOP_WITHIN_MS = 90_000;

/** The world with the parts that only its machines and operators use. */
export interface WorldInternals extends World {
  readonly agents: readonly SimAgent[];
  readonly servers: readonly SimAgent[];
  readonly sockets: SocketNetwork;
  readonly rules: EpochInvariants;
  readonly ledgers: Map<NodeId, StorageLedger>;
  readonly features: ReadonlyMap<string, FeatureRun>;
  spawn(name: string, work: Promise<unknown>): void;
  recordFault(kind: FaultRecord["kind"], targets: readonly WorldAgent[]): () => void;
}

interface Run extends AgentRun {
  endedMs: number | undefined;
  readonly signalListeners: Set<(signal: StopSignal) => void>;
  started?: AgentProcess;
  /** What follows the graceful stop that is in progress. */
  afterStop?: "restart" | "stay-down";
}

/** A machine that runs an agent through its real lifecycle. Its disk survives restarts. */
export class SimAgent implements WorldAgent, FaultTarget {
  name: string;
  host: string;
  readonly disk: SimDisk;
  readonly runs: Run[] = [];
  id: NodeId;
  run: Run | undefined;
  logVersion: number | undefined;
  /** The hooks that apply to this machine. */
  features: ReadonlyMap<string, FeatureRun>;
  readonly #world: WorldInternals;
  readonly #number: number;
  readonly #random: SimRandom;
  readonly #caller: SimProcess;
  #observed: RunningServer | undefined;
  /** Ends the records of the faults that took the agent down. */
  readonly #onUp: (() => void)[] = [];

  constructor(world: WorldInternals, name: string, number: number, random: SimRandom) {
    this.#world = world;
    this.#number = number;
    this.#random = random;
    this.features = world.features;
    this.name = name;
    this.host = `10.0.0.${number}`;
    this.id = asNodeId(generateUuid(random));
    this.disk = new SimDisk(number, random.fork("disk"), world.plan.faults);
    this.#caller = new SimProcess(world.scheduler, "caller", 0);
  }

  get httpAddress(): string {
    return `${this.host}:${PORTS.http}`;
  }

  get process(): SimProcess | undefined {
    return this.run?.process;
  }

  get running(): RunningServer | RunningClient | undefined {
    if (this.run?.afterStop !== undefined) return undefined;
    return this.run?.started?.agent as RunningServer | RunningClient | undefined;
  }

  get server(): RunningServer | undefined {
    const { running } = this;
    return running !== undefined && "raft" in running ? running : undefined;
  }

  http(method: string, path: string, options?: HttpRequestOptions): Promise<HttpResult> {
    const { scheduler, managementToken: token } = this.#world;
    const { host } = this;
    const socket = connect({ host, port: PORTS.http });
    return sendHttpRequest(scheduler, socket, { host, method, path, token, ...options });
  }

  follow(mirror: ChangeMirror, token: string): Promise<void> {
    const { host } = this;
    return mirror.connect(
      { host, createConnection: () => connect({ host, port: PORTS.http }) },
      token,
    );
  }

  kubernetes(method: string, path: string, options?: HttpRequestOptions): Promise<HttpResult> {
    const { scheduler, managementToken } = this.#world;
    const { host } = this;
    const cluster = this.server?.state.workloads.cluster().value;
    const token = managementToken || (cluster?.kubernetes?.token ?? "");
    const socket = connectTls({ host, port: PORTS.kubernetes });
    return sendHttpRequest(scheduler, socket, { host, method, path, token, ...options });
  }

  dns(name: string, type: RecordType, maxBytes?: number): Promise<DecodedPacket | undefined> {
    const { scheduler, internet } = this.#world;
    const { host } = this;
    const network = internet.network(this.#caller, host);
    return sendDnsQuery(scheduler, network, { host, name, type, maxBytes });
  }

  start(): void {
    if (this.run?.afterStop !== undefined) this.run.afterStop = "restart";
    if (this.run !== undefined) return;
    const { scheduler, internet, sockets } = this.#world;
    const process = new SimProcess(scheduler, this.name, this.#number);
    const run: Run = {
      agent: this,
      number: this.runs.length + 1,
      process,
      startedMs: scheduler.now,
      endedMs: undefined,
      signalListeners: new Set(),
    };
    this.run = run;
    this.runs.push(run);
    internet.links.powerOn(this.host);
    sockets.attach(this.host, process);
    scheduler.trace(`${this.name} starts`);
    process.schedule(1, "io", () => this.#world.spawn("agent", this.#supervise(run)));
  }

  crash(powerLoss: boolean): void {
    if (powerLoss) this.disk.losePower();
    if (this.run === undefined) return;
    this.#recordOutage(powerLoss ? "power-loss" : "crash");
    this.#exit(this.run, powerLoss);
  }

  restart(): boolean {
    if (this.running === undefined) return false;
    this.stop(false);
    this.start();
    return true;
  }

  stop(leaves: boolean): void {
    const { run, running } = this;
    if (run === undefined || running === undefined) return;
    const { scheduler } = this.#world;
    scheduler.trace(`${this.name} ${leaves ? "leaves" : "stops"}`);
    this.#recordOutage(leaves ? "leave" : "restart");
    run.afterStop = "stay-down";
    run.process.schedule(0, "io", () => {
      if (leaves) this.#world.spawn("leave", running.leave());
      else for (const listener of [...run.signalListeners]) listener("SIGTERM");
    });
    run.process.after(STOP_WITHIN_MS, () =>
      scheduler.fail("stop", `${this.name} did not stop within ${STOP_WITHIN_MS} ms`),
    );
  }

  reset(): boolean {
    this.#world.recordFault("reset", [this])();
    return this.#world.internet.breakOne(this.host, (count) =>
      this.#random.int(Math.max(1, count)),
    );
  }

  /** Replaces the machine with a stopped one that has an empty disk and a new ID. */
  wipe(): void {
    this.#recordOutage("replace");
    this.crash(true);
    this.disk.wipe();
    this.id = asNodeId(generateUuid(this.#random));
  }

  #recordOutage(kind: FaultRecord["kind"]): void {
    this.#onUp.push(this.#world.recordFault(kind, [this]));
  }

  #exit(run: Run, powerLoss: boolean): void {
    const { scheduler, internet } = this.#world;
    scheduler.trace(`${this.name} is down`);
    run.process.kill();
    run.endedMs = scheduler.now;
    if (powerLoss) internet.links.powerOff(this.host);
    internet.closeAll(this.host);
    this.run = undefined;
    for (const feature of this.features.values()) feature.onExit?.(run, powerLoss);
  }

  /** Runs the process to its end, and starts the next one as a service manager would. */
  async #supervise(run: Run): Promise<void> {
    const { scheduler } = this.#world;
    try {
      await using started = await this.#boot(run);
      run.started = started;
      this.#observeRaft();
      for (const recordEnd of this.#onUp.splice(0)) recordEnd();
      scheduler.trace(`${this.name} has stopped: ${await started.stopped}`);
    } catch (error) {
      if (!isDiskError(error)) throw error;
      scheduler.trace(`${this.name} fails: ${error}`);
    }
    if (this.run !== run) return;
    if (run.afterStop === undefined) this.#recordOutage("crash");
    this.#exit(run, false);
    if (run.afterStop !== "stay-down")
      scheduler.scheduleGlobal(this.#random.between(50, 500), () => this.start());
  }

  async #boot(run: Run): Promise<AgentProcess> {
    const { logVersion, disk } = this;
    this.#world.mounts.attach({ disk, process: run.process });
    const platform = this.#createPlatform(run);
    const { engine, dataKeyFile } = await this.#readConfig(undefined);
    return startAgentProcess({
      platform,
      engine,
      logVersion,
      dataDir: disk.dataDir,
      dataKeyFile,
      environment: { env: {}, workingDirectory: "/", userId: 1000, processId: run.number },
      interfaces: () => listInterfaces(this),
      readConfig: (override) => this.#readConfig(override),
      openStorage: (options) => this.#openStorage(run, options),
      machineOf: (hub) => this.#createMachine(run, hub, logVersion),
    });
  }

  #readConfig(override: ConfigOverride | undefined): Promise<RuntimeConfig> {
    const own = { ...buildSettings(this.#world, this), node_id: this.id };
    const added = [...this.features.values()].map((each) => each.settings?.(this) ?? {});
    return loadSettings(this, [own, ...added], override);
  }

  #createPlatform(run: Run): AgentPlatform {
    const { scheduler, internet } = this.#world;
    const { process, signalListeners } = run;
    let platform = {
      ...createHostServices(this.name),
      clock: process,
      random: this.#random.fork("platform"),
      network: internet.network(process, this.host),
      files: createProcessFiles(process),
      log: simLog(scheduler, process),
      metrics: NO_METRICS,
      jobs: new JobSupervisor(process),
      signals: {
        onSignal(listener) {
          signalListeners.add(listener);
          return { [Symbol.dispose]: () => void signalListeners.delete(listener) };
        },
      },
    } as AgentPlatform;
    for (const feature of this.features.values())
      platform = { ...platform, ...feature.extendPlatform?.(run, platform) };
    return platform;
  }

  /** Opens the product's storage, and lets the invariants observe it. */
  async #openStorage({ process }: Run, options: OpenStorageOptions): Promise<OpenedStorage> {
    const { scheduler, ledgers, rules } = this.#world;
    const storage = await openNodeStorage(options);
    const ledger = ledgers.get(storage.id) ?? new StorageLedger(scheduler, this.disk);
    ledgers.set(storage.id, ledger);
    const raft = ledger.observe(storage.raft, process, rules);
    const log = observeStamps(raft.log, scheduler, process, () => this.server?.raft);
    return { ...storage, raft: { ...raft, log } };
  }

  #createMachine(run: Run, hub: StateEventPublisher, logVersion: number | undefined): StateMachine {
    const { scheduler, rules } = this.#world;
    return observeMachine(hub.state, run.process, () => rules.of(this.id), {
      beforeCommand: (index, data) => {
        if (logVersion !== undefined && getEntryLogVersion(data) > logVersion)
          scheduler.fail(
            "log version",
            `${this.name} cannot read entry ${index} before its upgrade`,
          );
      },
      afterBatch: () => {
        this.#observeRaft();
        for (const feature of this.features.values()) feature.onApplied?.(this, hub.state);
      },
    });
  }

  /** Reports the current server's elections to Raft's invariants. A role change replaces it. */
  #observeRaft(): void {
    const { server, id } = this;
    if (server === undefined || server === this.#observed) return;
    this.#observed = server;
    const { rules } = this.#world;
    server.raft.onLeadership(({ role, term }) => role === "leader" && rules.of(id).leads(id, term));
    rules.of(id).configured(id, server.raft.status().configuration);
    server.raft.onConfiguration((configuration) => rules.of(id).configured(id, configuration));
  }
}

/** Returns whether a start or a stop failed only because of the disk. */
function isDiskError(error: unknown): boolean {
  if (error instanceof AggregateError) return error.errors.every(isDiskError);
  return error instanceof KvorumError && error.code === "disk";
}
