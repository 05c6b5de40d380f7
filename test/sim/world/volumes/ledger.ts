import type { SimContainer } from "../../docker/container.ts";
import type { EngineEvent, SimEngine } from "../../docker/engine.ts";
import type { SimVolume } from "../../docker/volume.ts";
import type { Scheduler } from "../../engine/scheduler.ts";
import { defineCases, defineExemption } from "../cases.ts";
import { DATA_PATH, type StatefulWorkload } from "./workloads.ts";

const countStart = defineCases("current data", ["volumes"]);
const countDeletion = defineCases("no data loss", ["volumes"]);
const countEmptyStart = defineExemption("an empty start after a prune");

type Owner = Pick<StatefulWorkload, "name" | "scope">;

/** The last write to the data of one slot, node or workload. */
export interface DataSet {
  readonly name: string;
  readonly workload: string;
  /** The volume's last record, which is unique. */
  readonly record: string;
  readonly writer: SimContainer;
  readonly engine: SimEngine;
  readonly volume: SimVolume;
  /** The highest revision that has written to the data. */
  readonly revision: number;
}

/**
 * Plays the programs of stateful workloads, which append a record to their volume when they start
 * and when they end, and checks what they find. It sees only the engines, never the store.
 */
export class DataLedger {
  /** The data that no user has given up, by name. */
  readonly dataSets = new Map<string, DataSet>();
  readonly #scheduler: Scheduler;
  readonly #engines: readonly SimEngine[];
  readonly #owners: readonly Owner[];
  /** The last revision of each workload whose data a user has asked to delete. */
  readonly #deletedRevisions = new Map<string, number>();
  readonly #mustWait: (missing: DataSet) => boolean;
  /** The names, labels and records of the pruned volumes. Even an empty one can be required. */
  readonly #prunedTexts: string[] = [];
  /** The records whose latest copy was pruned. The source of a move may still have them. */
  readonly #prunedLatest = new Set<string>();
  #isPruning = false;

  /** `mustWait` decides whether no program may start after a prune has deleted its data. */
  constructor(
    scheduler: Scheduler,
    engines: readonly SimEngine[],
    owners: readonly Owner[],
    mustWait: (missing: DataSet) => boolean,
  ) {
    this.#mustWait = mustWait;
    this.#scheduler = scheduler;
    this.#engines = engines;
    this.#owners = owners;
    for (const engine of engines) engine.onEvent((event) => this.#observe(engine, event));
  }

  list(workload: string): DataSet[] {
    return [...this.dataSets.values()].filter((data) => data.workload === workload);
  }

  /** Reports whether a user has ever deleted or pruned any of a workload's data. */
  wasDeleted(workload: string): boolean {
    if (this.#deletedRevisions.has(workload)) return true;
    return this.#prunedTexts.some((text) => text.includes(workload));
  }

  /** Gives up a workload's data, including what revisions up to `revision` have yet to create. */
  allowDeletion(workload: string, revision: number): void {
    this.#deletedRevisions.set(workload, revision);
    for (const data of this.list(workload)) this.giveUp(data);
  }

  /** Lets the next program start on anything. */
  giveUp({ name }: DataSet): void {
    this.#scheduler.trace(`volumes: the data of ${name} is given up`);
    this.dataSets.delete(name);
  }

  /** Runs `docker system prune --all --volumes`. The data that it deletes is not given up. */
  prune(engine: SimEngine): void {
    this.#scheduler.trace(`volumes: prune ${engine.name}`);
    this.#isPruning = true;
    for (const container of engine.containers.values())
      if (container.state !== "running") engine.removeContainer(container, { withVolumes: false });
    for (const volume of engine.volumes.values())
      if (engine.listUsers(volume).length === 0) engine.removeVolume(volume);
    this.#isPruning = false;
  }

  #observe(engine: SimEngine, event: EngineEvent): void {
    if (event.type === "volume" && event.action === "destroy")
      this.#checkDeletion(engine, event.volume);
    if (event.type !== "container" || !["start", "die"].includes(event.action)) return;
    const write = this.#describeWrite(engine, event.container);
    if (write === undefined) return;
    const last = this.dataSets.get(write.name);
    const { revision } = write;
    const isWanted = revision > (this.#deletedRevisions.get(write.workload) ?? 0);
    const continuesData = last !== undefined && write.volume.contents.includes(last.record);
    const isStart = event.action === "start";
    if (isStart && isWanted && last !== undefined) countStart();
    if (isStart) this.#checkOnlyWriter(write);
    if (isStart && isWanted && last !== undefined && !continuesData)
      this.#checkStartWithoutData(write, last);
    // Data that has been given up can still be deleted, so only an empty volume begins new data.
    const beginsData = isStart && isWanted && write.volume.contents.length === 0;
    write.volume.contents.push(write.record);
    if (continuesData) {
      this.dataSets.set(write.name, {
        ...write,
        revision: Math.max(revision, last.revision),
      });
    } else if (beginsData) this.dataSets.set(write.name, write);
  }

  #describeWrite(engine: SimEngine, writer: SimContainer): DataSet | undefined {
    const owner = this.#owners.find(({ name }) => name === readVariable(writer, "WORKLOAD"));
    if (owner === undefined) return undefined;
    const volume = writer.mounts.find(({ target }) => target === DATA_PATH)?.volume;
    if (volume === undefined)
      return void this.#scheduler.fail("current data", `${writer.name} has no volume`);
    const slot = writer.labels["com.docker.swarm.task.name"]?.split(".").at(-2);
    const suffix = { slot: `.${slot}`, node: `@${engine.name}`, workload: "" }[owner.scope];
    const record = `${owner.name} ${this.#scheduler.stamp()}`;
    const revision = Number(readVariable(writer, "REVISION"));
    const write = { record, writer, engine, volume, revision };
    return { name: owner.name + suffix, workload: owner.name, ...write };
  }

  #checkOnlyWriter({ engine, volume, writer }: DataSet): void {
    const rival = engine
      .listUsers(volume)
      .find((other) => other !== writer && other.state === "running" && !other.isHelper);
    if (rival !== undefined)
      this.#scheduler.fail(
        "one writer",
        `${writer.name} started while ${rival.name} was using ${volume.name} on ${engine.name}`,
      );
  }

  #checkStartWithoutData({ writer, volume, engine }: DataSet, last: DataSet): void {
    const found = volume.contents.length === 0 ? "empty" : "stale";
    const holders = this.#engines
      .filter((each) => listCopies(each, last).length > 0)
      .map(({ name }) => name);
    if (found === "empty" && this.#prunedLatest.has(last.record) && !this.#mustWait(last)) {
      countEmptyStart();
      return this.giveUp(last);
    }
    const truth = holders.length > 0 ? `is on ${holders.join(", ")}` : "is missing";
    this.#scheduler.fail(
      "current data",
      `${writer.name} started on the ${found} volume ${volume.name} on ${engine.name}, but its data (${last.volume.name}) ${truth}`,
    );
  }

  #checkDeletion(engine: SimEngine, { name, labels, contents, createdAt }: SimVolume): void {
    countDeletion();
    if (this.#isPruning) this.#prunedTexts.push(name, ...Object.values(labels), ...contents);
    for (const data of this.dataSets.values()) {
      if (!contents.includes(data.record) || this.#prunedLatest.has(data.record)) continue;
      const copies = this.#engines.flatMap((each) => listCopies(each, data));
      const isLatest = copies.every((copy) => copy.createdAt < createdAt);
      if (this.#isPruning && isLatest) this.#prunedLatest.add(data.record);
      else if (copies.length === 0)
        this.#scheduler.fail(
          "no data loss",
          `${engine.name} deleted ${name}, the only copy of the data of ${data.name}`,
        );
    }
  }
}

/** Lists an engine's volumes that have the last record. */
function listCopies({ volumes }: SimEngine, { record }: DataSet): readonly SimVolume[] {
  return [...volumes.values()].filter(({ contents }) => contents.includes(record));
}

export function readVariable({ env }: SimContainer, name: string): string | undefined {
  return env.find((entry) => entry.startsWith(`${name}=`))?.slice(name.length + 1);
}
