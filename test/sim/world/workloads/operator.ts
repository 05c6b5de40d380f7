import { deepEqual } from "../../../../src/lib/util/deep-equal.ts";
import type { NodeSpec } from "../../../../src/model/workload/index.ts";
import type { Cluster } from "./cluster.ts";
import { listRows } from "./rows.ts";
import { SwarmClient } from "./swarm-client.ts";

/** Drains and labels nodes, reads logs, and causes the failures that concern only workloads. */
export class Operator {
  readonly #cluster: Cluster;
  /** The names of the agents whose nodes normally have the label `disk=ssd`. */
  readonly #withSsd: readonly string[];

  constructor(cluster: Cluster) {
    const { world, random } = cluster;
    this.#cluster = cluster;
    const agents = [random.pick(world.agents), random.pick(world.agents)];
    this.#withSsd = agents.slice(random.int(2)).map(({ name }) => name);
  }

  /** Makes the first write, which turns the agents of a cluster without `init` into nodes. */
  async activateWorkloads(): Promise<void> {
    const cluster = this.#cluster;
    await cluster.insist("create a config", (connection) =>
      new SwarmClient(connection).request("POST /configs/create", {
        Name: "first",
        Data: btoa("1"),
      }),
    );
    await cluster.waitFor("agents become nodes", () => {
      const { length } = listRows(cluster.view.nodes).filter(({ description }) => description);
      return length < cluster.world.agents.length ? `there are only ${length} nodes` : undefined;
    });
  }

  async actAtRandom(): Promise<void> {
    const { random } = this.#cluster;
    await random.pick([
      () => this.editNode({ Availability: random.pick(["drain", "pause"] as const) }),
      () => this.editNode({ Labels: { disk: random.pick(["ssd", "hdd"]) } }),
      () => this.resetNodes(),
      () => this.crashContainer(),
      () => this.#isolateNode(),
      () => this.#inspectTask(),
    ])();
  }

  /** Activates and relabels the nodes. Describes the first that needed it, if any. */
  async resetNodes(): Promise<string | undefined> {
    let change: string | undefined;
    for (const { id, agentName, spec } of listRows(this.#cluster.view.nodes)) {
      const Labels = { ...spec.Labels, disk: this.#withSsd.includes(agentName) ? "ssd" : "hdd" };
      if (spec.Availability === "active" && deepEqual(spec.Labels, Labels)) continue;
      change ??= `${agentName} has the spec ${JSON.stringify(spec)}`;
      await this.#cluster.call(`reset ${agentName}`, (connection) =>
        new SwarmClient(connection).updateNode(id, { Labels, Availability: "active" }),
      );
    }
    return change;
  }

  async editNode(changes: Partial<NodeSpec>): Promise<void> {
    const { random, view } = this.#cluster;
    if (view.nodes.size === 0) return;
    const { id, agentName } = random.pick(listRows(view.nodes));
    await this.#cluster.call(`edit ${agentName} ${JSON.stringify(changes)}`, (connection) =>
      new SwarmClient(connection).updateNode(id, changes),
    );
  }

  crashContainer(): void {
    const containers = this.#cluster.listContainers();
    if (containers.length > 0) this.#cluster.random.pick(containers).exit(1);
  }

  async transferLeadership(): Promise<void> {
    await this.#cluster.pickServer().http("POST", "/v1/operator/raft/transfer-leader");
  }

  /** Cuts off a node that runs containers, for about as long as the leader takes to replace them. */
  async #isolateNode(): Promise<void> {
    const { world, random } = this.#cluster;
    const busy = world.agents.filter((each) => this.#cluster.listContainers([each]).length > 0);
    if (busy.length === 0 || !world.has("faults") || world.calmSinceMs !== undefined) return;
    const agent = random.pick(busy);
    const others = world.agents.filter((each) => each !== agent);
    using _partition = world.partition([agent], others);
    await world.scheduler.sleep(random.between(5_000, 15_000));
  }

  async #inspectTask(): Promise<void> {
    const { random, view } = this.#cluster;
    if (view.tasks.size === 0) return;
    const { id, nodeId, serviceId } = random.pick(listRows(view.tasks));
    await this.#cluster.call("ask why", (connection) =>
      new SwarmClient(connection).request(`GET /swarm/why?name=${random.pick([id, nodeId || id])}`),
    );
    await this.#cluster.pickServer().http("GET", `/v1/workload/logs/${serviceId}?tail=1`);
  }
}
