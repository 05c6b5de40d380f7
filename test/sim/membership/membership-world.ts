import { decodeServiceDefinition } from "../../../src/model/index.ts";
import { SimRandom } from "../engine/random.ts";
import { Scheduler } from "../engine/scheduler.ts";
import { NO_FAULTS } from "../fault-profile.ts";
import { Links } from "../platform/links.ts";
import { SimInternet } from "../platform/network.ts";
import { findDisagreement, findLeader } from "./agreement.ts";
import { SimAgent } from "./sim-agent.ts";

const CLIENTS = 2;
/**
 * The time allowed for agreement. The slowest path is a failed leader: an election, gossip's
 * failure detection, and the grace period for members that a restarted server does not know.
 */
const AGREE_WITHIN_MS = 30_000;
/**
 * An agent that is killed before it has saved any live member, and whose join addresses are down,
 * is found only by the periodic push/pull of the others.
 */
const PUSH_PULL_WITHIN_MS = 150_000;
/** Agreement must last this long, because a write or a broadcast may still be in flight. */
const STABLE_MS = 3_000;
/** The time after which a cluster without a leader is assumed to lack a quorum. */
const ELECTION_MS = 20_000;
const CHECK_INTERVAL_MS = 250;
const REGISTRATION_INTERVAL_MS = 400;

export interface MembershipWorldOptions {
  readonly seed: number;
  readonly servers: number;
  readonly hasWan?: boolean;
  readonly onLine?: ((line: string) => void) | undefined;
}

/**
 * Simulates servers and clients that leave, crash, are removed and restart, while services are
 * registered with them.
 */
export class MembershipWorld {
  readonly scheduler: Scheduler;
  readonly agents: readonly SimAgent[];
  /** The number of operator actions so far. */
  actions = 0;
  readonly #random: SimRandom;
  #isRegistering = false;

  constructor({ seed, servers, hasWan = false, onLine }: MembershipWorldOptions) {
    const random = new SimRandom(seed, "membership world");
    this.#random = random;
    this.scheduler = new Scheduler(onLine);
    const latencyMs = random.chance(0.5) ? ([2, 60] as const) : NO_FAULTS.latencyMs;
    const links = new Links(random.fork("links"), { ...NO_FAULTS, latencyMs });
    const internet = new SimInternet(this.scheduler, links);
    const cleanupDeadServers = random.chance(0.7);
    this.agents = Array.from(
      { length: servers + CLIENTS },
      (_, at) =>
        new SimAgent(at + 1, {
          internet,
          random: random.fork("agent"),
          servers,
          cleanupDeadServers,
          hasWan,
        }),
    );
  }

  /** Runs two random actions for each second of `stormMs`, and checks the outcome. */
  async run(stormMs: number): Promise<void> {
    await this.startAll();
    this.#isRegistering = true;
    this.#registerRepeatedly();
    for (let action = 0; action < stormMs / 500; action++) {
      this.#act();
      await this.scheduler.run(this.#random.exponential(this.#random.pick([100, 1_500, 6_000])));
    }
    this.#isRegistering = false;
    await this.scheduler.run(ELECTION_MS, () => this.#hasQuorum());
    if (!this.#hasQuorum()) await this.startAll(({ isServer }) => isServer);
    await this.untilAgreed();
    await this.#removeStoppedAgents();
    await this.startAll();
  }

  /** Starts the selected agents, once those that are stopping have stopped. */
  async startAll(isSelected: (agent: SimAgent) => boolean = () => true): Promise<void> {
    await this.scheduler.run(AGREE_WITHIN_MS, () =>
      this.agents.every(({ running, isDown }) => isDown || running !== undefined),
    );
    for (const agent of this.agents.filter(isSelected)) agent.start();
    await this.untilAgreed();
  }

  /** Fails the run unless agreement is reached in time and lasts. */
  async untilAgreed(departed: ReadonlySet<string> = new Set()): Promise<void> {
    const { scheduler } = this;
    const startedAt = scheduler.now;
    let deadline = startedAt + AGREE_WITHIN_MS;
    for (let since = scheduler.now; scheduler.now - since < STABLE_MS; ) {
      await scheduler.run(CHECK_INTERVAL_MS);
      const disagreement = findDisagreement(this.agents, departed);
      if (disagreement === undefined) continue;
      since = scheduler.now;
      if (since > deadline && this.#hasIsolatedAgent()) deadline = startedAt + PUSH_PULL_WITHIN_MS;
      if (since > deadline) scheduler.fail("membership", disagreement);
    }
    scheduler.trace("the members, the catalog and Raft agree");
  }

  #hasIsolatedAgent(): boolean {
    return this.agents.some(({ running }) => running?.pools?.lan.members().length === 1);
  }

  /** Returns whether a leader exists and a majority of its voters is running. */
  #hasQuorum(): boolean {
    const servers = findLeader(this.agents)?.raft.status().configuration.servers ?? [];
    const voters = servers.filter(({ suffrage }) => suffrage === "voter");
    const running = voters.filter(({ id }) =>
      this.agents.some((agent) => agent.id === id && agent.running !== undefined),
    );
    return running.length > voters.length / 2;
  }

  #act(): void {
    const random = this.#random;
    const leaderName = findLeader(this.agents)?.name;
    const stopped = this.agents.filter(({ running }) => running === undefined);
    const leaders = this.agents.filter(({ name }) => name === leaderName);
    const preferred = random.pick([stopped, stopped, leaders, this.agents, this.agents]);
    const agent = random.pick(preferred.length > 0 ? preferred : this.agents);
    this.actions++;
    if (random.chance(agent.isDown ? 0.4 : 0.2)) this.#forceLeave(agent);
    else if (agent.isDown) agent.start();
    else if (random.chance(0.4)) agent.kill(random.chance(0.5));
    else agent.stop(random.chance(0.75));
  }

  /** Runs `force-leave` on a random agent that knows the target. Returns whether there was one. */
  #forceLeave({ name }: SimAgent): boolean {
    const pools = this.agents.flatMap(({ running }) =>
      running?.pools?.lan.member(name) === undefined ? [] : [running.pools.lan],
    );
    if (pools.length === 0) return false;
    const pool = this.#random.pick(pools);
    const prune = this.#random.chance(0.5);
    this.scheduler.trace(`force-leave ${name} at ${pool.name}, prune ${prune}`);
    pool
      .forceLeave(name, { prune })
      .catch((error: unknown) => this.scheduler.fail("force-leave", String(error)));
    return true;
  }

  async #removeStoppedAgents(): Promise<void> {
    const removed = this.agents.filter((agent) => agent.isDown && this.#forceLeave(agent));
    if (removed.length > 0) await this.untilAgreed(new Set(removed.map(({ name }) => name)));
  }

  /** Registers services with the agents, including those that are leaving. */
  #registerRepeatedly(): void {
    const random = this.#random.fork("registrations");
    const register = (): void => {
      if (!this.#isRegistering) return;
      const definition = decodeServiceDefinition({
        ID: `web-${random.int(4)}`,
        Name: "web",
        Port: 1 + random.int(9_999),
      });
      random
        .pick(this.agents)
        .local?.registerService(definition, { replaceExistingChecks: false })
        .catch((error: unknown) => this.scheduler.trace(`not registered: ${String(error)}`));
      this.scheduler.scheduleGlobal(random.exponential(REGISTRATION_INTERVAL_MS), register);
    };
    register();
  }
}
