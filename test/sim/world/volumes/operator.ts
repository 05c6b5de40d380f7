import { readError } from "../../../../src/model/index.ts";
import {
  ENGINE_VOLUME_LABELS,
  type TaskRow,
  type VolumeDetails,
} from "../../../../src/model/workload/index.ts";
import { getEngine } from "../../docker/feature.ts";
import type { SimRandom } from "../../engine/random.ts";
import type { SavedSnapshot, World } from "../interfaces.ts";
import { SwarmClient } from "../workloads/swarm-client.ts";
import { VolumeClient } from "./client.ts";
import type { DataLedger } from "./ledger.ts";
import type { VolumeUser } from "./user.ts";
import { listSentences } from "./waits.ts";
import { GLOBAL_SERVICE } from "./workloads.ts";

export interface Activity {
  readonly meanPauseMs: number;
  act(): unknown;
}

/** Maintains nodes and volumes. Only its prunes may delete the data of a workload. */
export class VolumeOperator {
  readonly #world: World;
  readonly #random: SimRandom;
  readonly #user: VolumeUser;
  readonly #ledger: DataLedger;
  #snapshot: SavedSnapshot | undefined;

  constructor(world: World, random: SimRandom, user: VolumeUser, ledger: DataLedger) {
    this.#world = world;
    this.#random = random;
    this.#user = user;
    this.#ledger = ledger;
  }

  /** Chooses the seed's activities. They run concurrently, so that their commands overlap. */
  chooseActivities(): readonly Activity[] {
    const activities: Activity[] = [
      { meanPauseMs: 3000, act: () => this.#move() },
      { meanPauseMs: 8000, act: () => this.#removeStaleCopy() },
      { meanPauseMs: 12_000, act: () => this.#drain() },
      { meanPauseMs: 6000, act: () => this.#prune() },
      { meanPauseMs: 10_000, act: () => this.#crashProgram() },
    ];
    if (this.#world.plan.restores)
      activities.push({ meanPauseMs: 15_000, act: () => this.#restore() });
    return activities.filter(() => this.#random.chance(0.7));
  }

  /** Saves a snapshot that is older than those that the world restores. */
  async saveSnapshot(): Promise<void> {
    this.#snapshot = await this.#world.saveSnapshot(this.#random.pick(this.#world.agents));
  }

  async setAvailability(nodeId: string, Availability: "active" | "drain"): Promise<void> {
    await this.#user.run(`${Availability} ${nodeId}`, (connection) =>
      new SwarmClient(connection).updateNode(nodeId, { Availability }),
    );
  }

  /**
   * Follows the remedy of a claim whose namespace was removed by a restore and created again. The
   * ledger still checks that its program finds the latest data.
   */
  async adoptFromEarlierNamespace({ status }: TaskRow): Promise<void> {
    if (this.#world.restores.length === 0) return;
    for (const { Code, Params = {} } of listSentences(readError(status))) {
      if (Code !== "data-earlier-namespace") continue;
      const [volume, node] = [String(Params["volume"]), String(Params["text"])];
      await this.#run(`volume adopt --node ${node} ${volume}`, (client) =>
        client.adopt(volume, node, this.#chooseCopy(volume, node)),
      );
    }
  }

  /**
   * Follows the remedy of a global task whose claim has no node, but has data on another node. A
   * move leaves such data if its target is unreachable until the claim has been deleted.
   */
  async gatherUnboundClaim({ nodeId, status, spec }: TaskRow): Promise<void> {
    const sentences = listSentences(readError(status));
    const reason = sentences.find(({ Code }) => Code === "own-volumes-on-node");
    const volume = spec.Volumes?.find(({ Persistent }) => Persistent)?.Persistent?.Name;
    if (reason === undefined || volume === undefined) return;
    const volumes = await this.#user.listVolumes();
    if (!volumes.some(({ name, state }) => name === volume && state === "unbound")) return;
    const node = String(reason.Params?.["node"]);
    await this.#run(`volume adopt --node ${node} ${volume}`, (client) =>
      client.adopt(volume, node, this.#chooseCopy(volume, node)),
    );
    await this.#run(`volume move ${volume} ${nodeId}`, (client) =>
      client.startTransfer({ kind: "move", volume, node: nodeId }),
    );
  }

  /** Returns the newest copy of a claim if a node has several, as `--from` requires. */
  #chooseCopy(claim: string, node: string): string | undefined {
    const copies = this.#world.agents
      .filter(({ name }) => name === node)
      .flatMap((agent) => [...getEngine(agent).volumes.values()])
      .filter(({ labels }) => labels[ENGINE_VOLUME_LABELS.name] === claim)
      .sort((a, b) => b.createdAt - a.createdAt);
    return copies.length > 1 ? copies[0]?.name : undefined;
  }

  async #pickVolume(...states: VolumeDetails["state"][]): Promise<VolumeDetails | undefined> {
    const volumes = (await this.#user.listVolumes()).filter(({ state }) => states.includes(state));
    return volumes.length === 0 ? undefined : this.#random.pick(volumes);
  }

  async #run(command: string, operation: (client: VolumeClient) => Promise<void>): Promise<void> {
    await this.#user.run(command, (connection) => operation(new VolumeClient(connection)));
  }

  async #move(): Promise<void> {
    const volume = await this.#pickVolume("in-use", "unused");
    // The volume of a removed global service can move, but is then another node's data.
    if (volume === undefined || volume.name === GLOBAL_SERVICE) return;
    const { id, name } = volume;
    const node = this.#random.chance(0.5) ? this.#random.pick(this.#world.agents).name : undefined;
    await this.#run(`volume move ${name} ${node ?? ""}`, (client) =>
      client.startTransfer({ kind: "move", volume: id, node }),
    );
    if (!this.#random.chance(0.15)) return;
    await this.#world.scheduler.sleep(this.#random.between(0, 5000));
    await this.#run(`volume cancel ${name}`, (client) => client.cancelTransfer(id));
  }

  async #removeStaleCopy(): Promise<void> {
    const copy = await this.#pickVolume("stale");
    if (copy === undefined) return;
    const target = `${copy.name}@${copy.node}`;
    await this.#run(`volume rm ${target}`, (client) => client.remove(target));
  }

  async #drain(): Promise<void> {
    const { nodeId } = (await this.#pickVolume("in-use")) ?? {};
    if (nodeId === undefined) return;
    const hasGlobalData = this.#world.agents.some((agent) =>
      getEngine(agent).volumes.has(GLOBAL_SERVICE),
    );
    if (this.#random.chance(0.5) || hasGlobalData) await this.setAvailability(nodeId, "drain");
    else
      await this.#run(`drain ${nodeId} --move-volumes`, (client) =>
        client.startTransfer({ kind: "drain", node: nodeId }),
      );
    await this.#world.scheduler.sleep(this.#random.between(500, 8000));
    await this.setAvailability(nodeId, "active");
  }

  async #prune(): Promise<void> {
    const engine = getEngine(this.#random.pick(this.#world.agents));
    // Right after a restart of the engine, no running container protects any volume.
    if (this.#random.chance(0.25)) await engine.restart(500);
    if (engine.isUp) this.#ledger.prune(engine);
  }

  #crashProgram(): void {
    const dataSets = [...this.#ledger.dataSets.values()];
    if (dataSets.length > 0) this.#random.pick(dataSets).writer.exit(1);
  }

  async #restore(): Promise<void> {
    if (this.#snapshot === undefined) return;
    const via = this.#random.pick(this.#world.agents);
    await this.#world.restoreSnapshot(via, this.#snapshot);
  }
}
