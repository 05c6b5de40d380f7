import { KvorumError } from "../../../src/lib/util/errors.ts";
import type { SimRandom } from "../engine/random.ts";
import type { FaultInjector } from "../faults.ts";
import type { SimAgent, WorldInternals } from "./agent.ts";
import type { SavedSnapshot } from "./interfaces.ts";

const SERVER_PARTITION_EVERY_MS = 10_000;
const NODE_OUTAGE_EVERY_MS = 12_000;
const SAVE_OR_RESTORE_EVERY_MS = 6_000;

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
  /** The number of actions that have not finished. */
  pending = 0;

  constructor(world: WorldInternals, faults: FaultInjector, random: SimRandom) {
    this.#world = world;
    this.#faults = faults;
    this.#random = random;
  }

  begin(): void {
    const { plan, agents } = this.#world;
    this.#every(plan.faults.transferEveryMs, () => this.#transferLeadership());
    this.#every(plan.faults.snapshotEveryMs, () => this.#compactLog());
    this.#every(plan.faults.membershipEveryMs, () => this.#changeMembership());
    if (plan.restores) this.#every(SAVE_OR_RESTORE_EVERY_MS, () => this.#saveOrRestore());
    if (this.#world.has("server-partitions"))
      this.#faults.every(SERVER_PARTITION_EVERY_MS, () => this.#isolateServer());
    if (this.#world.has("node-outages"))
      this.#faults.every(NODE_OUTAGE_EVERY_MS, () => this.#isolateNode());
    for (const agent of agents.filter(({ logVersion }) => logVersion !== undefined))
      this.#faults.repairAfter(this.#random.between(0, plan.stormMs), () => this.#upgrade(agent));
  }

  #every(meanMs: number, act: () => Promise<void>): void {
    this.#faults.every(meanMs, () => {
      this.pending++;
      this.#world.spawn(
        "operator",
        act().finally(() => this.pending--),
      );
    });
  }

  #pickAgent(): SimAgent {
    return this.#random.pick(this.#world.agents);
  }

  async #transferLeadership(): Promise<void> {
    const query = this.#random.chance(0.5) ? `?id=${this.#pickAgent().id}` : "";
    const recordEnd = this.#world.recordFault("transfer", this.#world.servers);
    await this.#pickAgent().http("POST", `/v1/operator/raft/transfer-leader${query}`);
    recordEnd();
  }

  async #compactLog(): Promise<void> {
    const agent = this.#pickAgent();
    agent.process?.soon(() =>
      agent.server?.raft.snapshotNow().catch((error: unknown) => {
        if (!(error instanceof KvorumError)) throw error;
      }),
    );
  }

  async #saveOrRestore(): Promise<void> {
    if (this.#snapshots.length > 0 && this.#random.chance(0.6)) {
      await this.#world.restoreSnapshot(this.#pickAgent(), this.#random.pick(this.#snapshots));
      return;
    }
    const snapshot = await this.#world.saveSnapshot(this.#pickAgent());
    if (snapshot !== undefined) this.#snapshots.push(snapshot);
  }

  /** Cuts a server off from the other servers, while client agents still reach it. */
  #isolateServer(): void {
    const { servers } = this.#world;
    if (servers.length < 2) return;
    const cut = this.#world.partition([this.#random.pick(servers)], servers);
    this.#faults.repairAfter(this.#random.between(500, 12_000), () => cut[Symbol.dispose]());
  }

  /** Cuts an agent off for long enough to be declared failed. */
  #isolateNode(): void {
    const cut = this.#world.partition([this.#pickAgent()], this.#world.agents);
    this.#faults.repairAfter(this.#random.between(8_000, 30_000), () => cut[Symbol.dispose]());
  }

  #upgrade(agent: SimAgent): void {
    this.#world.scheduler.trace(`${agent.name} is upgraded`);
    this.#world.recordFault("upgrade", [agent])();
    agent.logVersion = undefined;
    if (agent.running === undefined) agent.crash(false);
    else agent.stop(false);
    agent.start();
  }

  async #changeMembership(): Promise<void> {
    const { plan } = this.#world;
    const agent = this.#pickAgent();
    if (plan.swarm) return this.#changeRole(agent);
    if (agent.run === undefined || this.#random.chance(0.2)) return this.#forceLeave(agent);
    if (!plan.workloads && this.#random.chance(0.3)) return this.#replaceServer(agent);
    agent.stop(true);
    this.#faults.repairAfter(this.#random.between(1_000, 15_000), () => agent.start());
  }

  async #forceLeave(agent: SimAgent): Promise<void> {
    const query = this.#random.chance(0.5) ? "?prune" : "";
    const recordEnd = this.#world.recordFault("force-leave", [agent]);
    await this.#pickAgent().http("PUT", `/v1/agent/force-leave/${agent.name}${query}`);
    recordEnd();
  }

  /** Removes a server from Raft, and replaces its machine if the removal is acknowledged. */
  async #replaceServer(agent: SimAgent): Promise<void> {
    if (agent.server === undefined || this.#world.servers.length < 3) return;
    agent.crash(true);
    const runs = agent.runs.length;
    const path = `/v1/operator/raft/peer?id=${agent.id}`;
    const { status } = await this.#pickAgent().http("DELETE", path);
    // A server that has run again in the meantime may be a voter again.
    if (status === 200 && agent.runs.length === runs) agent.wipe();
    agent.start();
  }

  async #changeRole(agent: SimAgent): Promise<void> {
    const via = this.#world.leader();
    const listed = await via?.http("GET", "/v1/engine/nodes");
    if (via === undefined || listed?.status !== 200) return;
    const node = listed.json<SwarmNode[]>().find(({ Status }) => Status.Addr === agent.host);
    if (node === undefined) return;
    const isManager = node.Spec.Role === "manager";
    const recordEnd = this.#world.recordFault(isManager ? "demote" : "promote", [agent]);
    const body = { ...node.Spec, Role: isManager ? "worker" : "manager" };
    const path = `/v1/engine/nodes/${node.ID}/update?version=${node.Version.Index}`;
    const before = agent.running;
    const { status } = await via.http("POST", path, { body });
    if (status < 400 || status >= 500)
      await this.#world.until(() => agent.running !== before, 20_000);
    recordEnd();
  }
}
