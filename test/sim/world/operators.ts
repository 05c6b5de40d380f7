import type { SimRandom } from "../engine/random.ts";
import type { FaultAttempt, FaultInjector } from "../faults.ts";
import { simulateCall } from "../simulate-call.ts";
import type { SimAgent, WorldInternals } from "./agent.ts";
import { DEGRADATIONS, degradeMachine } from "./degradations.ts";
import type { SavedSnapshot } from "./interfaces.ts";

const SERVER_PARTITION_EVERY_MS = 10_000;
const NODE_OUTAGE_EVERY_MS = 12_000;
const MEMBERSHIP_CHANGE_EVERY_MS = 20_000;
const SAVE_OR_RESTORE_EVERY_MS = 6_000;
const DEGRADATION_EVERY_MS = 20_000;
const ACTION_TIMEOUT_MS = 20_000;

interface SwarmNode {
  readonly ID: string;
  readonly Version: { readonly Index: number };
  readonly Spec: { readonly Role: string };
  readonly Status: { readonly Addr: string };
}

/** Injects the faults that need whole agents, most of which are an operator's actions. */
export class Operators {
  readonly #world: WorldInternals;
  readonly #faults: FaultInjector;
  readonly #random: SimRandom;
  readonly #snapshots: SavedSnapshot[] = [];

  constructor(world: WorldInternals, faults: FaultInjector, random: SimRandom) {
    this.#world = world;
    this.#faults = faults;
    this.#random = random;
  }

  begin(): void {
    const { plan, agents } = this.#world;
    this.#faults.deal("transferEveryMs", () => this.#transferLeadership());
    this.#faults.deal("snapshotEveryMs", () => this.#compactLog());
    this.#every("leaves", MEMBERSHIP_CHANGE_EVERY_MS, () => this.#leave());
    this.#every("force-leaves", MEMBERSHIP_CHANGE_EVERY_MS, () => this.#forceLeave());
    this.#every("replacements", MEMBERSHIP_CHANGE_EVERY_MS, () => this.#replaceServer());
    this.#every("promotions", MEMBERSHIP_CHANGE_EVERY_MS, () => this.#promote());
    this.#every("demotions", MEMBERSHIP_CHANGE_EVERY_MS, () => this.#demote());
    this.#every("restores", SAVE_OR_RESTORE_EVERY_MS, () => this.#saveOrRestore());
    this.#every("server-partitions", SERVER_PARTITION_EVERY_MS, () => this.#isolateServer());
    this.#every("node-outages", NODE_OUTAGE_EVERY_MS, () => this.#isolateNode());
    for (const degradation of DEGRADATIONS)
      this.#every(degradation.name, DEGRADATION_EVERY_MS, () =>
        degradeMachine(this.#world, this.#random, degradation),
      );
    for (const agent of agents.filter(({ logVersion }) => logVersion !== undefined))
      this.#faults.repairAfter(this.#random.between(0, plan.stormMs), () => this.#upgrade(agent));
  }

  #every(choice: string, meanMs: number, attempt: FaultAttempt): void {
    if (this.#world.has(choice)) this.#faults.repeat(choice, meanMs, attempt);
  }

  #pickAgent(): SimAgent {
    return this.#random.pick(this.#world.agents);
  }

  /** Returns whether two servers run. If demotions have left only one, promotes another. */
  async #ensureTwoServers(): Promise<boolean> {
    const world = this.#world;
    if (world.servers.length < 2 && world.has("demotions"))
      await this.#changeRole(this.#pickAgent(), "manager");
    return world.servers.length >= 2;
  }

  async #transferLeadership(): Promise<boolean> {
    await this.#ensureTwoServers();
    const query = this.#random.chance(0.5) ? `?id=${this.#pickAgent().id}` : "";
    const recordEnd = this.#world.recordFault("transfer", this.#world.servers);
    const path = `/v1/operator/raft/transfer-leader${query}`;
    const { status } = await this.#pickAgent().http("POST", path);
    recordEnd();
    return status === 200;
  }

  async #compactLog(): Promise<boolean> {
    const { process, server } = this.#pickAgent();
    if (process === undefined || server === undefined) return false;
    const { outcome } = await simulateCall(this.#world.scheduler, {
      process,
      latencyMs: 0,
      timeoutMs: ACTION_TIMEOUT_MS,
      run: () => server.raft.snapshotNow(),
    });
    return outcome === "ok";
  }

  async #saveOrRestore(): Promise<boolean> {
    if (this.#snapshots.length > 0 && this.#random.chance(0.6)) {
      const saved = this.#random.pick(this.#snapshots);
      await this.#world.restoreSnapshot(this.#pickAgent(), saved);
      // Faults interrupt most large restores, so those of other features count too.
      return this.#world.restores.some(({ outcome }) => outcome === "ok");
    }
    const snapshot = await this.#world.saveSnapshot(this.#pickAgent());
    if (snapshot !== undefined) this.#snapshots.push(snapshot);
    return false;
  }

  /** Cuts a server off from the other servers, while client agents still reach it. */
  async #isolateServer(): Promise<boolean> {
    if (!(await this.#ensureTwoServers())) return false;
    const { servers, scheduler } = this.#world;
    using _cut = this.#world.partition([this.#random.pick(servers)], servers);
    await scheduler.sleep(this.#random.between(500, 12_000));
    return true;
  }

  /** Cuts an agent off until another declares it failed, and for a while longer. */
  async #isolateNode(): Promise<boolean> {
    const world = this.#world;
    const agent = this.#pickAgent();
    const isFailed = (): boolean =>
      world.agents.some(
        ({ running }) => running?.pools?.lan.member(agent.name)?.status === "failed",
      );
    // Repeated attempts would keep an agent from ever joining, and so from ever failing.
    const isKnown = world.agents.some(
      (other) => other !== agent && other.running?.pools?.lan.member(agent.name) !== undefined,
    );
    if (!isKnown) return false;
    using _cut = world.partition([agent], world.agents);
    if (!(await world.until(isFailed, ACTION_TIMEOUT_MS))) return false;
    await world.scheduler.sleep(this.#random.between(0, 15_000));
    return true;
  }

  #upgrade(agent: SimAgent): void {
    this.#world.scheduler.trace(`${agent.name} is upgraded`);
    this.#world.recordFault("upgrade", [agent])();
    agent.logVersion = undefined;
    if (agent.running === undefined) agent.crash(false);
    else agent.stop(false);
    agent.start();
  }

  #leave(): boolean {
    const agent = this.#pickAgent();
    if (agent.running === undefined) return false;
    agent.stop(true);
    this.#faults.repairAfter(this.#random.between(1_000, 15_000), () => agent.start());
    return true;
  }

  async #forceLeave(): Promise<boolean> {
    const agent = this.#world.agents.find(({ run }) => run === undefined) ?? this.#pickAgent();
    const query = this.#random.chance(0.5) ? "?prune" : "";
    const recordEnd = this.#world.recordFault("force-leave", [agent]);
    const path = `/v1/agent/force-leave/${agent.name}${query}`;
    const { status } = await this.#pickAgent().http("PUT", path);
    recordEnd();
    return status === 200;
  }

  /** Removes a server from Raft, and replaces its machine if the removal is acknowledged. */
  async #replaceServer(): Promise<boolean> {
    const agent = this.#pickAgent();
    if (agent.server === undefined || this.#world.servers.length < 3) return false;
    agent.crash(true);
    const runs = agent.runs.length;
    const path = `/v1/operator/raft/peer?id=${agent.id}`;
    const { status } = await this.#pickAgent().http("DELETE", path);
    // A server that has run again in the meantime may be a voter again.
    const isRemoved = status === 200 && agent.runs.length === runs;
    if (isRemoved) agent.wipe();
    agent.start();
    return isRemoved;
  }

  async #promote(): Promise<boolean> {
    const { agents, servers } = this.#world;
    if (servers.length === agents.length) await this.#demote();
    return this.#changeRole(this.#pickAgent(), "manager");
  }

  async #demote(): Promise<boolean> {
    await this.#ensureTwoServers();
    return this.#changeRole(this.#pickAgent(), "worker");
  }

  async #changeRole(agent: SimAgent, Role: "manager" | "worker"): Promise<boolean> {
    const via = this.#world.leader();
    const listed = await via?.http("GET", "/v1/engine/nodes");
    if (via === undefined || listed?.status !== 200) return false;
    const node = listed.json<SwarmNode[]>().find(({ Status }) => Status.Addr === agent.host);
    if (node === undefined || node.Spec.Role === Role) return false;
    const isManager = node.Spec.Role === "manager";
    const recordEnd = this.#world.recordFault(isManager ? "demote" : "promote", [agent]);
    const body = { ...node.Spec, Role };
    const path = `/v1/engine/nodes/${node.ID}/update?version=${node.Version.Index}`;
    const before = agent.running;
    const { status } = await via.http("POST", path, { body });
    if (status < 400 || status >= 500)
      await this.#world.until(() => agent.running !== before, ACTION_TIMEOUT_MS);
    recordEnd();
    return status === 200;
  }
}
