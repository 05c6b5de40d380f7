import type { NodeId } from "../../../src/lib/util/ids.ts";
import { RaftInvariants } from "../checkers/raft-rules.ts";
import { describeRaftServers, isConverged } from "../convergence.ts";
import { SimRandom } from "../engine/random.ts";
import { Scheduler } from "../engine/scheduler.ts";
import { useSyncZlib } from "../engine/sync-zlib.ts";
import {
  type FaultProfile,
  generateFaultProfile,
  isDelayFree,
  NO_FAULTS,
} from "../fault-profile.ts";
import { FaultInjector } from "../faults.ts";
import { Links } from "../platform/links.ts";
import { SimInternet } from "../platform/network.ts";
import type { RaftImage } from "../platform/raft-image.ts";
import { checkArchive } from "./archive-check.ts";
import type { StoreInput } from "./calls.ts";
import { ServiceOwners } from "./owners.ts";
import { ServerOperators } from "./server-operators.ts";
import { findSessionViolation } from "./session-rules.ts";
import { getSimHost, type ServerBugHooks, SimServer } from "./sim-server.ts";
import { StoreClient } from "./store-client.ts";
import {
  findLinearizabilityViolation,
  findStaleReadViolation,
  findVersionViolation,
} from "./store-rules.ts";
import { SwarmWorkload, simOrchestrator } from "./swarm.ts";
import { type FaultFreePeriod, findWatchViolation } from "./watch-rules.ts";
import { LIST_PREFIX, LOCK_KEYS, REGISTER_KEYS, WATCH_KEYS, Workload } from "./workload.ts";

export interface ServerWorldOptions extends ServerBugHooks {
  readonly seed: number;
  readonly servers: number;
  readonly weather?: FaultProfile;
  readonly onLine?: ((line: string) => void) | undefined;
}

const CALM_MS = 4_000;
/**
 * The time to wait after fault injection stops, so that elections finish and hung connections time
 * out.
 */
const SETTLE_MS = 2_500;
const WAKE_WITHIN_MS = 500;
const FINAL_CALLS_MS = 10_000;
/** Fraction of runs that use a LAN gossip pool. Applies only to runs without membership changes. */
const POOLED_SHARE = 0.4;
/**
 * The time allowed for gossip to converge. A member that misses a broadcast catches up at its next
 * push/pull sync, which runs every 30 seconds with a random peer.
 */
const POOL_HEALS_MS = 120_000;

const OWNING_SHARE = 0.5;
/** Agents sync with the catalog about every 2 seconds, and 30 seconds after a failure. */
const OWNERS_SYNC_MS = 60_000;
const SWARMING_SHARE = 0.4;
/**
 * The time allowed for the orchestrator to converge. Failed tasks are replaced immediately, but a
 * node that was unresponsive is not considered healthy again for some time.
 */
const SWARM_SETTLES_MS = 60_000;

/** Simulates full servers (Raft, state, RPC and endpoints) on a virtual network and disks. */
export class ServerWorld {
  readonly scheduler: Scheduler;
  readonly rules: RaftInvariants;
  readonly client: StoreClient;
  readonly places: readonly SimServer[];
  readonly #links: Links;
  readonly #faults: FaultInjector;
  readonly #operators: ServerOperators;
  readonly #owners: ServiceOwners;
  /** The orchestrator workload, or `undefined` if the orchestrator is disabled. */
  readonly #swarm: SwarmWorkload | undefined;
  readonly #workload: Workload;
  readonly #weather: FaultProfile;
  readonly #first: number;
  readonly #quiet: FaultFreePeriod[] = [];
  readonly #random: SimRandom;
  /** Whether a snapshot is saved and restored at the end. */
  readonly #archiveToo: boolean;
  readonly #pooled: boolean;
  /** True if this run registers services with the agents and also removes services. */
  readonly #owning: boolean;

  constructor(options: ServerWorldOptions) {
    useSyncZlib();
    const random = new SimRandom(options.seed, "server world");
    this.#random = random;
    this.#archiveToo = random.chance(0.3);
    const weather = options.weather ?? generateFaultProfile(options.seed);
    const scheduler = new Scheduler(options.onLine);
    const images = new Map<NodeId, RaftImage>();
    this.scheduler = scheduler;
    this.#weather = weather;
    this.#first = options.servers;
    this.#links = new Links(random.fork("links"), weather);
    this.rules = new RaftInvariants({
      scheduler,
      images,
      idOf: (process) => this.#idOf(process.number),
      commandsDiffer: false,
    });
    const internet = new SimInternet(scheduler, this.#links);
    const count = options.servers + (weather.membershipEveryMs > 0 ? 1 : 0);
    const hosts = Array.from({ length: count }, (_, at) => getSimHost(at + 1));
    // Gossip is not combined with membership changes, because the leader deliberately re-adds a
    // live gossip member that an operator removed.
    this.#pooled =
      weather.membershipEveryMs === 0 && new SimRandom(options.seed, "pool").chance(POOLED_SHARE);
    const pool = this.#pooled ? hosts : undefined;
    // Skip agent registrations when the clock can jump. A restarted agent could not always tell
    // whether a registration or a removal came first.
    this.#owning =
      weather.wallStepEveryMs === 0 && new SimRandom(options.seed, "owning").chance(OWNING_SHARE);
    // Skip the orchestrator when membership can change or the clock can jump. A wiped server loses
    // its node identity, and a backward jump prolongs waits that use the wall clock.
    const swarming =
      weather.membershipEveryMs === 0 &&
      weather.wallStepEveryMs === 0 &&
      new SimRandom(options.seed, "swarming").chance(SWARMING_SHARE);
    const orchestrator = swarming ? simOrchestrator : undefined;
    const parts = {
      orchestrator,
      scheduler,
      internet,
      links: this.#links,
      weather,
      rules: this.rules,
      images,
      plants: options,
      pool,
    };
    this.places = Array.from(
      { length: count },
      (_, at) => new SimServer(at + 1, { ...parts, random: random.fork(`place ${at}`) }),
    );
    this.#faults = new FaultInjector({
      scheduler,
      random: random.fork("faults"),
      links: this.#links,
      weather,
      victims: this.places,
    });
    this.#operators = new ServerOperators(scheduler, random.fork("operators"), this.places);
    this.#owners = new ServiceOwners(scheduler, random.fork("owners"), {
      places: this.places,
      leader: () => this.#leader(),
    });
    this.#swarm = swarming
      ? new SwarmWorkload(scheduler, random.fork("swarm"), {
          places: this.places,
          leader: () => this.#leader(),
        })
      : undefined;
    this.client = new StoreClient(scheduler, random.fork("client"));
    this.#workload = new Workload({
      scheduler,
      random: random.fork("workload"),
      client: this.client,
      sites: this.places,
    });
  }

  /** Starts all servers, bootstraps the cluster, then injects faults for the given time. */
  async run(forMs: number): Promise<void> {
    const { scheduler } = this;
    this.#links.weather = NO_FAULTS;
    for (const server of this.places) server.start();
    await scheduler.run(1_000, () => this.places.every((server) => server.raft !== undefined));
    const initialServers = this.places.slice(0, this.#first);
    void initialServers[0]?.raft?.bootstrap(
      initialServers.map(({ id, address, name }) => ({ id, address, suffrage: "voter", name })),
    );
    await scheduler.run(5_000, () => this.#leader() !== undefined);
    await this.#prepare();
    const fromMs = scheduler.now;
    this.#links.weather = this.#weather;
    this.#faults.begin();
    this.#operators.begin(this.#faults, this.#weather);
    if (this.#owning) this.#owners.begin(this.#faults);
    this.#swarm?.begin(this.#faults);
    this.#workload.begin();
    await scheduler.run(forMs);
    if (isDelayFree(this.#weather))
      this.#quiet.push({
        fromMs,
        toMs: scheduler.now,
        wakeWithinMs: WAKE_WITHIN_MS,
        members: this.#members(),
      });
  }

  /** Stops fault injection and lets the workload run for a while on the healthy cluster. */
  async calm(): Promise<void> {
    this.#faults.end();
    this.#swarm?.calm();
    this.#links.weather = NO_FAULTS;
    for (const server of this.places) server.disk.weather = NO_FAULTS;
    await this.scheduler.run(SETTLE_MS + CALM_MS);
    this.#workload.end();
  }

  /** Waits for a leader and for all members to reach the same state, then checks the history. */
  async untilConverged(withinMs: number): Promise<void> {
    const { scheduler } = this;
    await this.#converge(withinMs);
    this.#quiet.push({
      fromMs: scheduler.now,
      toMs: Number.POSITIVE_INFINITY,
      wakeWithinMs: WAKE_WITHIN_MS,
      members: this.#members(),
    });
    await this.#runFinalCalls();
    this.#workload.endWatches();
    await this.#converge(withinMs);
    await this.#checkMembership();
    await this.#checkRegistrations();
    await this.#checkSwarm();
    this.#checkSameState();
    this.#checkHistory();
    if (scheduler.failure !== undefined) throw scheduler.failure;
  }

  /** Checks snapshot save and restore, for some seeds. */
  async afterwards(withinMs: number): Promise<void> {
    if (!this.#archiveToo) return;
    const members = this.#members();
    const sites = this.places.filter((server) => members.has(server.name));
    const pick = (): SimServer => this.#random.pick(sites);
    await checkArchive(this.scheduler, { save: pick(), change: pick(), restore: pick() });
    await this.#converge(withinMs);
    this.#checkSameState();
    if (this.scheduler.failure !== undefined) throw this.scheduler.failure;
  }

  /** Checks that all gossip members see each other as alive and are healthy in the catalog. */
  async #checkMembership(): Promise<void> {
    if (!this.#pooled) return;
    const names = this.places.map(({ name }) => name);
    const wrong = (): string | undefined => {
      for (const { name, pool } of this.places)
        for (const other of names)
          if (pool?.get(other) !== "alive")
            return `${name} sees ${other} as ${pool?.get(other) ?? "unknown"}`;
      const health = this.#leader()?.state?.health;
      const unhealthy = names.find(
        (name) =>
          health?.node(name).value.find(({ checkId }) => checkId === "serfHealth")?.status !==
          "passing",
      );
      return unhealthy === undefined ? undefined : `${unhealthy} is not well in the catalog`;
    };
    await this.scheduler.run(POOL_HEALS_MS, () => wrong() === undefined);
    const fault = wrong();
    if (fault !== undefined)
      this.scheduler.fail("members", `${fault}, ${POOL_HEALS_MS} ms of calm later`);
    await this.#converge(POOL_HEALS_MS);
  }

  /** Checks that deregistered services stay out of the catalog and all others are present. */
  async #checkRegistrations(): Promise<void> {
    const wrong = (): string | undefined => this.#owners.findViolation(this.#members());
    await this.scheduler.run(OWNERS_SYNC_MS, () => wrong() === undefined);
    const fault = wrong();
    if (fault !== undefined)
      this.scheduler.fail("removals", `${fault}, ${OWNERS_SYNC_MS} ms of calm later`);
    await this.#converge(OWNERS_SYNC_MS);
  }

  /**
   * Checks that every service runs its acknowledged number of replicas and that nothing else runs.
   */
  async #checkSwarm(): Promise<void> {
    const swarm = this.#swarm;
    if (swarm === undefined) return;
    let isServing = false;
    const probe = async (): Promise<void> => {
      while (!(await swarm.isServing())) await this.scheduler.sleep(500);
      isServing = true;
    };
    void probe();
    await this.scheduler.run(SWARM_SETTLES_MS, () => isServing);
    if (!isServing)
      this.scheduler.fail(
        "services",
        `the leader still rejects requests after ${SWARM_SETTLES_MS} ms without faults`,
      );
    await this.scheduler.run(SWARM_SETTLES_MS, () => swarm.fault() === undefined);
    const fault = swarm.fault();
    if (fault !== undefined)
      this.scheduler.fail("services", `${fault}, ${SWARM_SETTLES_MS} ms of calm later`);
    await this.#converge(SWARM_SETTLES_MS);
  }

  async #prepare(): Promise<void> {
    let prepared = false;
    const leader = this.#leader();
    if (leader !== undefined) {
      void this.client.prepare(leader).then((done) => {
        prepared = done;
      });
    }
    await this.scheduler.run(5_000, () => prepared);
    if (!prepared)
      this.scheduler.fail(
        "start",
        `no leader responded before faults started: ${this.#describe()}`,
      );
  }

  async #converge(withinMs: number): Promise<void> {
    await this.scheduler.run(withinMs, () => this.#isConverged());
    if (!this.#isConverged())
      this.scheduler.fail("convergence", `not within ${withinMs} ms of calm: ${this.#describe()}`);
  }

  /**
   * Writes every watched key and reads all other keys, to verify that watchers wake and
   * acknowledged writes survived.
   */
  async #runFinalCalls(): Promise<void> {
    const inputs: readonly StoreInput[] = [
      ...WATCH_KEYS.map((key) => ({ kind: "set", key, value: this.#workload.newValue() }) as const),
      ...[...REGISTER_KEYS, ...LOCK_KEYS].map(
        (key) => ({ kind: "get", key, mode: "consistent" }) as const,
      ),
      { kind: "get-pair", mode: "consistent" },
    ];
    let left = inputs.length;
    for (const input of inputs) {
      void this.#callWithRetry(input).then(() => {
        left--;
      });
    }
    await this.scheduler.run(FINAL_CALLS_MS, () => left === 0);
    if (left > 0)
      this.scheduler.fail(
        "convergence",
        `no leader served the final calls after faults stopped: ${this.#describe()}`,
      );
    await this.scheduler.run(2 * WAKE_WITHIN_MS);
  }

  /** Runs a call, retrying through leader changes. */
  async #callWithRetry(input: StoreInput): Promise<void> {
    for (;;) {
      const leader = this.#leader();
      if (leader !== undefined && (await this.client.call("last", leader, input)).outcome === "ok")
        return;
      await this.scheduler.sleep(50);
    }
  }

  #checkSameState(): void {
    const byIndex = new Map<number, { readonly name: string; readonly hash: string }>();
    for (const { state, name } of this.places) {
      if (state === undefined) continue;
      const mine = { name, hash: state.stateHash() };
      const other = byIndex.get(state.lastIndex);
      if (other !== undefined && other.hash !== mine.hash)
        this.scheduler.fail(
          "state-machine safety",
          `${name} and ${other.name} differ in state at ${state.lastIndex}`,
        );
      byIndex.set(state.lastIndex, mine);
    }
  }

  #checkHistory(): void {
    const { history } = this.client;
    const rules: readonly (readonly [rule: string, fault: string | undefined])[] = [
      ["linearizability", findLinearizabilityViolation(history, [...REGISTER_KEYS, ...WATCH_KEYS])],
      ["reads", findVersionViolation(history)],
      ["stale reads", findStaleReadViolation(history, LIST_PREFIX)],
      ["watches", findWatchViolation(history, this.#quiet)],
      [
        "sessions",
        findSessionViolation(history, LOCK_KEYS, (fromMs, toMs) =>
          this.places.some((server) => server.diedIn(fromMs, toMs)),
        ),
      ],
    ];
    for (const [rule, fault] of rules) if (fault !== undefined) this.scheduler.fail(rule, fault);
  }

  #members(): ReadonlySet<string> {
    const ids = new Set(
      this.#leader()
        ?.raft?.status()
        .configuration.servers.map(({ id }) => id),
    );
    return new Set(this.places.filter(({ id }) => ids.has(id)).map(({ name }) => name));
  }

  #idOf(number: number): NodeId {
    const server = this.places[number - 1];
    if (server === undefined) throw new Error(`There is no server ${number}`);
    return server.id;
  }

  #leader(): SimServer | undefined {
    return this.#operators.leader();
  }

  #isConverged(): boolean {
    return isConverged(this.#leader()?.raft?.status(), this.places, this.rules.committedUpTo);
  }

  #describe(): string {
    return describeRaftServers(this.places);
  }
}
