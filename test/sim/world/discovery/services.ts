import type { LocalAgent } from "../../../../src/agent/discovery/index.ts";
import type { StateStore } from "../../../../src/server/state/index.ts";
import type { SimRandom } from "../../engine/random.ts";
import { mayBeRestoredSince, select } from "../api.ts";
import { defineCases, defineExemption } from "../cases.ts";
import type {
  AgentPlatform,
  AgentRun,
  Feature,
  FeatureRun,
  Settings,
  World,
  WorldAgent,
} from "../interfaces.ts";
import { ReturningNodeRule } from "./returning-nodes.ts";
import { addCheckTargets, CHECK_DEFINITIONS } from "./targets.ts";

const countStatus = defineCases("registrations/status", ["registrations"]);
const countRemoval = defineCases("registrations/removal", ["registrations"]);
const countSkewedReturn = defineExemption(
  "a service that returns after a clock jump and a restart",
);

const SERVICE = "owned";
const CACHED_PATH = `/v1/health/service/${SERVICE}?passing&cached`;
const MAX_INSTANCES = 16;
const MEAN_PAUSE_MS = 350;

type CheckKind = keyof typeof CHECK_DEFINITIONS;

/** A service that was registered with an agent once. `undefined` marks an unknown outcome. */
interface Instance {
  readonly id: string;
  readonly port: number;
  readonly kind: CheckKind;
  readonly agent: WorldAgent;
  /** The agent's ID at the registration. A replacement does not have the service. */
  readonly agentId: string;
  isHealthy: boolean;
  isRegistered: boolean | undefined;
  isInMaintenance: boolean | undefined;
  removedFromCatalogMs?: number;
  removalEndedMs?: number;
  /** The agent at the removal, if it had synced since its start. A role change also restarts it. */
  syncedAgent?: LocalAgent;
  /** Whether the node left the catalog during the removal, as a dead server does. */
  hasNodeLeft?: boolean;
  /** The processes whose clocks order the registration and the removal: its agent's and leaders'. */
  readonly clocks: Set<AgentRun | undefined>;
  /** Set while a removed service is back, to whether a jump and a restart preceded its return. */
  isReturnExcused?: boolean | undefined;
}

/** Registers services with agents, changes their health, and removes some from the catalog. */
export const registrationsFeature: Feature = {
  name: "registrations",
  share: 0.6,
  create: (world, random) => new ServiceOwners(world, random),
};

class ServiceOwners implements FeatureRun {
  readonly #world: World;
  readonly #random: SimRandom;
  readonly #instances = new Map<string, Instance>();
  readonly #converged = new AbortController();
  readonly #returningNodes: ReturningNodeRule;
  #removing: Instance | undefined;

  constructor(world: World, random: SimRandom) {
    this.#world = world;
    this.#random = random;
    this.#returningNodes = new ReturningNodeRule(world);
  }

  settings(): Settings {
    return { enable_script_checks: true };
  }

  extendPlatform({ agent }: AgentRun, platform: AgentPlatform): Partial<AgentPlatform> {
    const getHealth = (text: string): boolean | undefined =>
      this.#instances.get(/owned-\d+/.exec(text)?.[0] ?? "")?.isHealthy;
    return addCheckTargets(platform, agent.host, getHealth);
  }

  onApplied(agent: WorldAgent, state: StateStore): void {
    this.#returningNodes.check(agent, state);
    if (agent !== this.#world.leader()) return;
    for (const instance of this.#instances.values()) this.#watchForReturn(instance);
    const instance = this.#removing;
    if (instance !== undefined)
      instance.hasNodeLeft ||= state.catalog.nodeServices(instance.agent.name).value === undefined;
  }

  async setUp(): Promise<void> {
    for (const agent of this.#world.agents) {
      await this.#register(agent);
      await agent.http("GET", CACHED_PATH);
    }
  }

  async run(signal: AbortSignal): Promise<void> {
    void this.#returningNodes.sample(this.#converged.signal);
    while (!signal.aborted) {
      await this.#world.scheduler.sleep(this.#random.exponential(MEAN_PAUSE_MS));
      await this.#failCutOffApplications();
      await this.#act();
    }
  }

  check(): void {
    this.#converged.abort();
  }

  async findDivergence(): Promise<string | undefined> {
    const passingPorts: number[] = [];
    for (const instance of this.#instances.values()) {
      const { id, agent, port } = instance;
      const problem = await this.#findInInstance(instance);
      if (problem !== undefined) return `${id} of ${agent.name} ${problem}`;
      const statuses = [...this.#readStatuses(instance).values()];
      if (this.#isInCatalog(instance) && !statuses.includes("critical")) passingPorts.push(port);
    }
    for (const agent of this.#world.agents) {
      const cached = await agent.http("GET", CACHED_PATH);
      const ports = cached.status === 200 ? select(cached.json(), "*.Service.Port") : undefined;
      if (!Array.isArray(ports) || ports.toSorted().join() !== passingPorts.join())
        return `the cache of ${agent.name} has [${ports}] instead of [${passingPorts}]`;
      const { id, port } = this.#random.pick([...this.#instances.values()]);
      const reply = await agent.dns(`${id}.${SERVICE}.service.consul`, "SRV");
      if (reply?.answers?.length !== Number(passingPorts.includes(port)))
        return `DNS on ${agent.name} has ${reply?.answers?.length} answers for ${id}`;
    }
    return undefined;
  }

  async #act(): Promise<void> {
    const random = this.#random;
    const instance = random.pick([...this.#instances.values()]);
    const { agent, id } = instance;
    if (this.#instances.size < MAX_INSTANCES && random.chance(0.2))
      return this.#register(random.pick(this.#world.agents));
    if (instance.isRegistered !== true) return;
    if (random.chance(0.05)) return this.#removeFromCatalog(instance);
    if (random.chance(0.02)) {
      const { status } = await agent.http("PUT", `/v1/agent/service/deregister/${id}`);
      instance.isRegistered = status === 200 ? false : undefined;
    } else if (instance.isInMaintenance !== undefined && random.chance(0.15)) {
      const enable = !instance.isInMaintenance;
      const path = `/v1/agent/service/maintenance/${id}?enable=${enable}`;
      instance.isInMaintenance =
        (await agent.http("PUT", path)).status === 200 ? enable : undefined;
    } else {
      instance.isHealthy = !instance.isHealthy && !this.#isCutOff(agent);
      await this.#report(instance);
    }
  }

  /** Applications on a node that is cut off fail, and do not recover before the node does. */
  async #failCutOffApplications(): Promise<void> {
    for (const instance of this.#instances.values()) {
      if (!instance.isHealthy || !this.#isCutOff(instance.agent)) continue;
      instance.isHealthy = false;
      await this.#report(instance);
    }
  }

  #isCutOff({ name }: WorldAgent): boolean {
    return this.#world.leader()?.running?.pools?.lan.member(name)?.status === "failed";
  }

  async #register(agent: WorldAgent): Promise<void> {
    const port = 1000 + this.#instances.size;
    const id = `${SERVICE}-${port}`;
    const kind = this.#random.pick(Object.keys(CHECK_DEFINITIONS) as CheckKind[]);
    const state = { isHealthy: true, isRegistered: undefined, isInMaintenance: false };
    const instance: Instance = {
      id,
      port,
      kind,
      agent,
      agentId: agent.id,
      clocks: new Set([agent.run]),
      ...state,
    };
    this.#instances.set(id, instance);
    const Check = CHECK_DEFINITIONS[kind](id);
    const body = { ID: id, Name: SERVICE, Port: port, Tags: [id], Check };
    const { status } = await agent.http("PUT", "/v1/agent/service/register", { body });
    if (status === 200) instance.isRegistered = true;
  }

  async #report({ agent, id, kind, isHealthy }: Instance): Promise<void> {
    if (kind === "ttl")
      await agent.http("PUT", `/v1/agent/check/${isHealthy ? "pass" : "fail"}/service:${id}`);
  }

  async #removeFromCatalog(instance: Instance): Promise<void> {
    if (!this.#isInCatalog(instance)) return;
    instance.removedFromCatalogMs = this.#world.scheduler.now;
    this.#watchForReturn(instance);
    const local = instance.agent.running?.local;
    if (local?.syncState === "partial") instance.syncedAgent = local;
    const body = { Node: instance.agent.name, ServiceID: instance.id };
    const via = this.#random.pick(this.#world.agents);
    this.#removing = instance;
    const { status } = await via.http("PUT", "/v1/catalog/deregister", { body });
    this.#removing = undefined;
    instance.removalEndedMs = this.#world.scheduler.now;
    instance.isRegistered = status === 200 ? false : undefined;
    this.#watchForReturn(instance);
  }

  /** Judges the return of a removed service when it happens, so that no later fault excuses it. */
  #watchForReturn(instance: Instance): void {
    const { agent, clocks, syncedAgent, removedFromCatalogMs, isRegistered } = instance;
    if (removedFromCatalogMs === undefined) return;
    clocks.add(agent.runs.at(-1)).add(this.#world.leader()?.run);
    if (isRegistered !== false || !this.#isInCatalog(instance))
      instance.isReturnExcused = undefined;
    else if (instance.isReturnExcused === undefined) {
      const hasRestarted = syncedAgent === undefined || agent.running?.local !== syncedAgent;
      instance.isReturnExcused =
        hasRestarted && [...clocks].some((run) => run && this.#hasJumped(run));
      if (instance.isReturnExcused) countSkewedReturn();
    }
  }

  /** A jump lasts until its process ends. */
  #hasJumped({ agent, startedMs, endedMs = Number.POSITIVE_INFINITY }: AgentRun): boolean {
    return this.#world.faults.some(
      ({ kind, agents, fromMs }) =>
        kind === "clock-jump" &&
        agents.includes(agent.name) &&
        fromMs >= startedMs &&
        fromMs <= endedMs,
    );
  }

  async #findInInstance(instance: Instance): Promise<string | undefined> {
    const { id, isHealthy, isInMaintenance } = instance;
    const isListed = this.#isInCatalog(instance);
    if (this.#mustBeListed(instance) === !isListed)
      return isListed ? "is in the catalog" : "is not in the catalog";
    if (!isListed) return undefined;
    countStatus();
    const statuses = this.#readStatuses(instance);
    if (isInMaintenance === !statuses.has(`_service_maintenance:${id}`))
      return isInMaintenance ? "is not in maintenance" : "is in maintenance";
    const status = statuses.get(`service:${id}`);
    if (status === (isHealthy ? "passing" : "critical")) return undefined;
    await this.#report(instance);
    return `has a ${instance.kind} check that is ${status}`;
  }

  /**
   * A removal from the catalog can be undone by a restore, or if a clock has jumped and its agent
   * restarts. It has no effect if the node has just left (services.md#permanent-deregistration).
   */
  #mustBeListed({
    agent,
    agentId,
    isRegistered,
    removedFromCatalogMs,
    removalEndedMs = 0,
    isReturnExcused,
    hasNodeLeft,
  }: Instance): boolean | undefined {
    if (agent.id !== agentId) return false;
    if (removedFromCatalogMs === undefined) return isRegistered;
    const world = this.#world;
    const mayHaveLeft = world.faults.some(
      ({ kind, agents, fromMs }) =>
        kind.endsWith("leave") && agents.includes(agent.name) && fromMs < removalEndedMs,
    );
    const mayReturn =
      hasNodeLeft ||
      mayHaveLeft ||
      isReturnExcused ||
      mayBeRestoredSince(world, removedFromCatalogMs);
    if (!mayReturn && isRegistered === false) countRemoval();
    return mayReturn ? undefined : isRegistered;
  }

  #isInCatalog({ agent, id }: Instance): boolean {
    const node = this.#world.leader()?.server?.state.catalog.nodeServices(agent.name).value;
    return node?.services.some((service) => service.id === id) === true;
  }

  #readStatuses({ agent, id }: Instance): ReadonlyMap<string, string> {
    const checks = this.#world.leader()?.server?.state.health.node(agent.name).value ?? [];
    const own = checks.filter(({ serviceId }) => serviceId === id);
    return new Map(own.map(({ checkId, status }) => [checkId, status]));
  }
}
