import assert from "node:assert/strict";
import { setMaxListeners } from "node:events";
import type { NodeId } from "../../../src/lib/util/ids.ts";
import { generateUuid } from "../../../src/server/index.ts";
import type { Restore } from "../../guarantees/history.ts";
import { EpochInvariants } from "../checkers/epoch-rules.ts";
import type { StorageLedger } from "../checkers/storage-ledger.ts";
import type { MountTable } from "../disk/mounts.ts";
import { createProcessFiles } from "../disk/process-files.ts";
import { SimProcess } from "../engine/process.ts";
import { SimRandom } from "../engine/random.ts";
import type { Scheduler } from "../engine/scheduler.ts";
import { NO_FAULTS } from "../fault-profile.ts";
import { type FaultAttempt, FaultInjector } from "../faults.ts";
import { Links } from "../platform/links.ts";
import { simLog } from "../platform/log.ts";
import { SimInternet } from "../platform/network.ts";
import type { SocketNetwork } from "../sandbox/socket-network.ts";
import { applyLimits } from "../small-limits.ts";
import { SimAgent } from "./agent.ts";
import { findDisagreement } from "./agreement.ts";
import { resetCases } from "./cases.ts";
import { FEATURES } from "./features.ts";
import { formCluster } from "./formation.ts";
import type {
  FaultRecord,
  FeatureRun,
  OperatorPlatform,
  RestoreRecord,
  SavedSnapshot,
  World,
  WorldAgent,
  WorldPlan,
} from "./interfaces.ts";
import { Operators } from "./operators.ts";
import { chooseFeatures, createPlan, type PlanOptions } from "./plan.ts";
import { checkReplicasMatch, checkVerification, findLaggingReplica } from "./replicas.ts";

/** How long clients keep working after the faults have ended. */
const CALM_MS = 5_000;
/** The time allowed for an election, which includes hung connections. */
const RAFT_CONVERGES_WITHIN_MS = 60_000;
/** Convergence must last for this many polls, because a write or a broadcast may be in flight. */
const STABLE_POLLS = 3;
const MISSING_FAULTS_WITHIN_MS = 180_000;
/** With small buffers, a restore commits thousands of chunks in sequence. */
const RESTORE_TIMEOUT_MS = 60_000;
const PHASE_TIMEOUT_MS = 1_200_000;

/** What one copy of the bundle gets from outside. */
export interface Sandbox {
  readonly scheduler: Scheduler;
  readonly sockets: SocketNetwork;
  readonly mounts: MountTable;
  readFixture(path: string): Buffer;
}

/** A cluster of whole agents, with the features and faults that a seed chooses. */
export class AgentWorld implements World {
  readonly plan: WorldPlan;
  readonly scheduler: Scheduler;
  readonly sockets: SocketNetwork;
  readonly mounts: MountTable;
  readonly readFixture: Sandbox["readFixture"];
  readonly internet: SimInternet;
  readonly rules: EpochInvariants;
  readonly ledgers = new Map<NodeId, StorageLedger>();
  readonly agents: SimAgent[] = [];
  readonly chosen: ReadonlySet<string>;
  /** The running features by name. Tests add their own hooks before the agents start. */
  readonly features = new Map<string, FeatureRun>();
  managementToken: string;
  readonly faults: FaultRecord[] = [];
  readonly restores: RestoreRecord[] = [];
  readonly recoveries: Restore[] = [];
  calmSinceMs: number | undefined;
  readonly #random: SimRandom;
  readonly #injector: FaultInjector;
  readonly #partitions = new Set<Disposable>();
  /** The agents and the outsiders, in the order of their numbers. */
  readonly #machines: SimAgent[] = [];

  constructor({ scheduler, sockets, mounts, readFixture }: Sandbox, options: PlanOptions) {
    const random = new SimRandom(options.seed, "world");
    const links = new Links(random.fork("links"), NO_FAULTS);
    this.#random = random;
    this.scheduler = scheduler;
    this.sockets = sockets;
    this.mounts = mounts;
    this.readFixture = readFixture;
    this.chosen = chooseFeatures(options, FEATURES);
    this.plan = createPlan(options, FEATURES);
    const { servers, clients, acls, oldLogVersion, faults: weather } = this.plan;
    this.internet = new SimInternet(scheduler, links);
    this.managementToken = acls ? generateUuid(random) : "";
    this.rules = this.#createRules();
    for (let number = 1; number <= servers + clients; number++) {
      const agent = this.addAgent(`${number <= servers ? "s" : "c"}${number}`);
      // The first server founds a swarm, which would refuse older servers if it were upgraded.
      if (number === 1 || (number <= servers && random.chance(0.6)))
        agent.logVersion = oldLogVersion;
    }
    this.#injector = new FaultInjector({
      scheduler,
      links,
      weather,
      random: random.fork("faults"),
      victims: this.agents,
      onFault: (kind, targets) => this.recordFault(kind, targets),
    });
    scheduler.trace(`${servers} servers, ${clients} clients: ${[...this.chosen].join(" ")}`);
    for (const [id, value] of applyLimits(options.seed, this.chosen))
      scheduler.trace(`limit: ${id} = ${value}`);
    resetCases();
    for (const feature of FEATURES.filter(({ name }) => this.has(name))) {
      const own = new SimRandom(options.seed, `feature ${feature.name}`);
      this.features.set(feature.name, feature.create(this, own));
    }
  }

  /** The agents that run as servers now. */
  get servers(): readonly SimAgent[] {
    return this.agents.filter(({ server }) => server !== undefined);
  }

  get isInIncident(): boolean {
    return this.#injector.isSuspended;
  }

  /** Runs all phases. Rejects with a `SimFailure` if an invariant is violated. */
  async run(): Promise<void> {
    await this.form();
    await this.drive("faults", () => this.#runFaults(), this.plan.stormMs + PHASE_TIMEOUT_MS);
    await this.drive("convergence", () => this.#converge());
    for (const [name, feature] of this.features)
      await this.drive(`${name} check`, async () => feature.check?.(), feature.checksWithinMs);
    await this.drive("replicas", () => checkReplicasMatch(this));
    await this.drive("verification", () => checkVerification(this));
    // Disasters replace the history that the features observe, so only their settings remain.
    for (const feature of this.features.values()) delete feature.onApplied;
    for (const [name, feature] of this.features)
      await this.drive(name, async () => feature.strike?.());
  }

  /** Forms the cluster and sets up the features. */
  async form(): Promise<void> {
    for (const [name, { prepare }] of this.features)
      if (prepare !== undefined) await this.drive(`${name} preparation`, () => prepare(this));
    await this.drive("formation", () => formCluster(this));
    for (const [name, feature] of this.features)
      await this.drive(`${name} setup`, async () => feature.setUp?.());
  }

  /** Advances virtual time until `work` has finished. */
  async drive(
    phase: string,
    work: () => Promise<void>,
    withinMs = PHASE_TIMEOUT_MS,
  ): Promise<void> {
    const { scheduler } = this;
    scheduler.trace(`phase: ${phase}`);
    let isDone = false;
    this.spawn(
      phase,
      work().then(() => (isDone = true)),
    );
    await scheduler.run(withinMs, () => isDone);
    if (!isDone) scheduler.fail(phase, `not finished within ${withinMs} ms`);
    if (scheduler.failure !== undefined) throw scheduler.failure;
  }

  /** Fails the run if `work` rejects. */
  spawn(name: string, work: Promise<unknown>): void {
    work.catch((error: unknown) => this.scheduler.failWith(name, error));
  }

  /** Adds a stopped machine. It is a server if one of the initial servers has the same name. */
  addAgent(name: string): SimAgent {
    const agent = this.#addMachine(name);
    this.agents.push(agent);
    return agent;
  }

  addOutsider(name: string, hooks: FeatureRun): SimAgent {
    const outsider = this.#addMachine(name);
    outsider.features = new Map([[name, hooks]]);
    for (const { host } of this.agents) {
      this.internet.links.cut(host, outsider.host);
      this.internet.links.cut(outsider.host, host);
    }
    return outsider;
  }

  #addMachine(name: string): SimAgent {
    const machine = new SimAgent(this, name, this.#machines.length + 1, this.#random.fork(name));
    this.#machines.push(machine);
    return machine;
  }

  getAgent(index: number): SimAgent {
    const agent = this.agents[index];
    if (agent === undefined) throw new Error(`There is no agent at index ${index}`);
    return agent;
  }

  has(name: string): boolean {
    return this.chosen.has(name);
  }

  leader(): SimAgent | undefined {
    const getTerm = ({ server }: SimAgent): number => server?.raft.status().term ?? 0;
    const leaders = this.agents.filter(({ server }) => server?.raft.status().role === "leader");
    return leaders.sort((a, b) => getTerm(b) - getTerm(a))[0];
  }

  async until(condition: () => boolean | Promise<boolean>, withinMs: number): Promise<boolean> {
    const deadline = this.scheduler.now + withinMs;
    while (!(await condition())) {
      if (this.scheduler.now >= deadline) return false;
      await this.scheduler.sleep(100);
    }
    return true;
  }

  /** Records the start of a fault, and returns a function that records its end. */
  recordFault(kind: FaultRecord["kind"], targets: readonly { name: string }[]): () => void {
    const agents = targets.map(({ name }) => name);
    const record = { kind, agents, fromMs: this.scheduler.now, toMs: Number.POSITIVE_INFINITY };
    this.faults.push(record);
    return () => {
      record.toMs = this.scheduler.now;
    };
  }

  partition(side: readonly WorldAgent[], others: readonly WorldAgent[]): Disposable {
    const { links } = this.internet;
    const rest = others.filter((other) => !side.includes(other));
    const label = [side, rest].map((group) => group.map(({ name }) => name)).join(" from ");
    this.scheduler.trace(`cut off: ${label}`);
    const recordEnd = this.recordFault("partition", side);
    const cuts = side.flatMap(({ host }) =>
      rest.flatMap((other) => [links.cut(host, other.host), links.cut(other.host, host)]),
    );
    const partition = {
      [Symbol.dispose]: (): void => {
        if (!this.#partitions.delete(partition)) return;
        this.scheduler.trace(`mended: ${label}`);
        recordEnd();
        for (const cut of cuts) cut[Symbol.dispose]();
      },
    };
    this.#partitions.add(partition);
    return partition;
  }

  repeatFault(name: string, meanMs: number, attempt: FaultAttempt): void {
    this.#injector.repeat(name, meanMs, attempt);
  }

  pause(agent: SimAgent, ms: number): void {
    this.#injector.pause(agent, ms);
  }

  async saveSnapshot(via: WorldAgent): Promise<SavedSnapshot | undefined> {
    const fromMs = this.scheduler.now;
    const { status, body, headers } = await via.http("GET", "/v1/snapshot");
    if (status !== 200) return undefined;
    const index = Number(headers["x-consul-index"]);
    return { archive: body, index, fromMs, toMs: this.scheduler.now };
  }

  async restoreSnapshot(via: WorldAgent, snapshot: SavedSnapshot): Promise<RestoreRecord> {
    if (!this.plan.restores) throw new Error("This seed does not allow restores");
    const fromMs = this.scheduler.now;
    const record: RestoreRecord = {
      snapshot,
      fromMs,
      toMs: Number.POSITIVE_INFINITY,
      outcome: "unknown",
    };
    this.restores.push(record);
    this.scheduler.trace(`${via.name} restores the snapshot of index ${snapshot.index}`);
    const request = { body: snapshot.archive, timeoutMs: RESTORE_TIMEOUT_MS };
    // Servers of the previous release cannot keep the current ACLs.
    const query = this.plan.oldLogVersion === undefined ? "" : "?restore-acls";
    const { status, outcome } = await via.http("PUT", `/v1/snapshot${query}`, request);
    record.toMs = this.scheduler.now;
    if (status === 200) record.outcome = "ok";
    else if (outcome === "refused") record.outcome = "refused";
    return record;
  }

  allowNewEpochs(): void {
    this.rules.allowsNewEpochs = true;
  }

  createOperatorPlatform(machines: readonly WorldAgent[]): OperatorPlatform {
    const clock = new SimProcess(this.scheduler, "operator", 0);
    // A command shares the wall clock of the machine on which it runs.
    const wallMs = this.agents.find((agent) => agent === machines[0])?.process?.wall();
    if (wallMs !== undefined) clock.stepWall(wallMs - clock.wall());
    for (const { disk } of machines) this.mounts.attach({ disk, process: clock });
    const log = simLog(this.scheduler, clock);
    return { clock, log, files: createProcessFiles(clock), random: this.#random.fork("operator") };
  }

  #createRules(): EpochInvariants {
    const { scheduler } = this;
    return new EpochInvariants({
      scheduler,
      ledgers: this.ledgers,
      idOf: ({ number }) => (this.#machines[number - 1] ?? assert.fail("Unknown machine")).id,
      commandsDiffer: false,
    });
  }

  async #runFaults(): Promise<void> {
    const { scheduler, plan } = this;
    const operators = new Operators(this, this.#injector, this.#random.fork("operators"));
    const clients = new AbortController();
    setMaxListeners(0, clients.signal);
    this.internet.links.weather = plan.faults;
    this.#injector.begin();
    operators.begin();
    const working = [...this.features].map(([name, feature]) =>
      feature.run?.(clients.signal).catch((error: unknown) => scheduler.failWith(name, error)),
    );
    await this.#runIncidents();
    const missing = await this.#injector.injectMissing(MISSING_FAULTS_WITHIN_MS);
    if (missing.length > 0) scheduler.fail("chosen faults", `${missing.join(", ")} never happened`);
    this.#injector.end();
    for (const partition of this.#partitions) partition[Symbol.dispose]();
    this.internet.links.weather = NO_FAULTS;
    for (const { disk } of this.agents) disk.weather = NO_FAULTS;
    await this.#waitForFaultsToEnd();
    this.calmSinceMs = scheduler.now;
    scheduler.trace("the faults have ended");
    await scheduler.sleep(CALM_MS);
    clients.abort();
    await Promise.all(working);
    for (const agent of this.agents) agent.start();
  }

  /** Lets the random faults run for their time, and interrupts them for each incident. */
  async #runIncidents(): Promise<void> {
    const { scheduler } = this;
    const waiting = new Map([...this.features].filter(([, { causeIncident }]) => causeIncident));
    const gapMs = this.plan.stormMs / (waiting.size + 1);
    await scheduler.sleep(gapMs);
    while (waiting.size > 0) {
      const [name, feature] = this.#random.pick([...waiting]);
      waiting.delete(name);
      this.#injector.suspend();
      for (const partition of this.#partitions) partition[Symbol.dispose]();
      await this.#waitForFaultsToEnd();
      scheduler.trace(`incident: ${name}`);
      await feature.causeIncident?.().catch((error: unknown) => scheduler.failWith(name, error));
      this.#injector.resume();
      await scheduler.sleep(gapMs);
    }
  }

  async #waitForFaultsToEnd(): Promise<void> {
    const isCalm = (): boolean =>
      this.#injector.pending === 0 && !this.agents.some(({ process }) => process?.stalled);
    await this.until(isCalm, PHASE_TIMEOUT_MS);
  }

  async #converge(): Promise<void> {
    const { scheduler } = this;
    const deadline = scheduler.now + this.plan.convergesWithinMs;
    if (!(await this.until(() => this.leader() !== undefined, RAFT_CONVERGES_WITHIN_MS)))
      scheduler.fail("convergence", "there is no leader");
    for (let stablePolls = 0; stablePolls < STABLE_POLLS; ) {
      const { committedUpTo } = this.rules.of((this.leader() ?? this.getAgent(0)).id);
      await scheduler.sleep(1_000);
      const divergence = await this.#findDivergence(committedUpTo);
      stablePolls = divergence === undefined ? stablePolls + 1 : 0;
      if (divergence === undefined) continue;
      scheduler.trace(`not converged: ${divergence.join(": ")}`);
      if (scheduler.now > deadline) scheduler.fail(...divergence);
    }
  }

  async #findDivergence(index: number): Promise<[rule: string, details: string] | undefined> {
    const ofCluster = findDisagreement(this) ?? findLaggingReplica(this, index);
    if (ofCluster !== undefined) return ["convergence", ofCluster];
    for (const [name, feature] of this.features) {
      const divergence = await feature.findDivergence?.();
      if (divergence !== undefined) return [`convergence of ${name}`, divergence];
    }
    return undefined;
  }
}
