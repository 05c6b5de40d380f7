import type { Clock, HostCounters, UsageCounters } from "../../../lib/platform/index.ts";
import { mapConcurrently } from "../../../lib/util/async/concurrency-limiter.ts";
import { groupBy } from "../../../lib/util/collections/maps.ts";
import { isJsonArray, isJsonObject, type JsonValue } from "../../../lib/util/json.ts";
import { getOwnEntry } from "../../../lib/util/objects.ts";
import {
  type ContainerSpec,
  getContainerName,
  listContainers,
} from "../../../model/workload/index.ts";
import {
  fetchEngineStats,
  getStatsNumber,
  type LocalTaskLister,
  toUsageCounters,
  type UsageMonitor,
  type UsageTarget,
} from "../usage/index.ts";
import type { LocalPod } from "./pods.ts";

/** Scrapes within this time share one reading of the containers. */
const STATS_MAX_AGE_MS = 5_000;
/** Maximum number of concurrent requests to the engine's stats API. */
const STATS_CONCURRENCY = 8;

/** A reading of a running container. */
export interface ContainerStats extends UsageCounters {
  readonly pod: LocalPod;
  readonly name: string;
  /** The engine's ID, or empty for a process. */
  readonly id: string;
  readonly spec: ContainerSpec;
  readonly startedAt: number | undefined;
  /** The CPU usage in the node's latest sample, if that has the container. */
  readonly cpuCores: number | undefined;
  /** The response of the engine's stats API, or `undefined` for a process. */
  readonly details: JsonValue | undefined;
}

export interface NodeStats {
  readonly node: string;
  /** Unix milliseconds. */
  readonly at: number;
  readonly host: HostCounters;
  readonly cpuCores: number | undefined;
  readonly containers: readonly ContainerStats[];
}

export interface StatsReaderOptions {
  readonly node: string;
  readonly clock: Pick<Clock, "now" | "wall">;
  readonly measured: LocalTaskLister;
  readonly usage: Pick<UsageMonitor, "readHost" | "getLatestCounters" | "latestSample">;
  listPods(): Promise<readonly LocalPod[]>;
}

/** Reads the counters of the node and its pods when a client asks for them. */
export class StatsReader {
  readonly #options: StatsReaderOptions;
  #reading: Promise<NodeStats> | undefined;
  #expiresAt = 0;

  constructor(options: StatsReaderOptions) {
    this.#options = options;
  }

  read(): Promise<NodeStats> {
    const { clock } = this.#options;
    if (this.#reading !== undefined && clock.now() < this.#expiresAt) return this.#reading;
    this.#expiresAt = Number.POSITIVE_INFINITY;
    this.#reading = this.#readNode().finally(
      () => (this.#expiresAt = clock.now() + STATS_MAX_AGE_MS),
    );
    return this.#reading;
  }

  async #readNode(): Promise<NodeStats> {
    const { node, clock, measured, usage, listPods } = this.#options;
    const pods = new Map((await listPods()).map((pod) => [pod.taskId, pod]));
    const running = measured.list().flatMap(({ task, targets }) => {
      const pod = pods.get(task.id);
      return pod === undefined ? [] : targets.map((target) => ({ pod, target }));
    });
    const containers = await mapConcurrently(running, STATS_CONCURRENCY, ({ pod, target }) =>
      this.#readContainer(pod, target),
    );
    return {
      node,
      at: clock.wall(),
      host: await usage.readHost(),
      cpuCores: usage.latestSample?.metrics["cpuCores"],
      containers: containers.filter((container) => container !== undefined),
    };
  }

  async #readContainer(pod: LocalPod, target: UsageTarget): Promise<ContainerStats | undefined> {
    const { measured, usage } = this.#options;
    const { name } = target;
    const id = target.kind === "container" ? target.id : "";
    const details =
      id !== "" && measured.engine ? await fetchEngineStats(measured.engine, id) : undefined;
    const counters = toUsageCounters(details) ?? usage.getLatestCounters(target);
    const specs = pod.task === undefined ? [] : listContainers(pod.task.spec);
    const spec = specs.find((container) => getContainerName(container) === name);
    if (counters === undefined || spec === undefined) return undefined;
    const { startedAt } = pod.task?.status.containers?.find((each) => each.name === name) ?? {};
    const sample = usage.latestSample?.tasks.find((task) => task.id === pod.taskId);
    const { cpuCores } = sample?.containers.find((each) => each.name === name) ?? {};
    return { ...counters, pod, name, id, spec, startedAt, cpuCores, details };
  }
}

/** Groups containers by their pod. */
export function groupByPod(
  containers: readonly ContainerStats[],
): ReadonlyMap<LocalPod, readonly ContainerStats[]> {
  return groupBy(containers, ({ pod }) => pod);
}

/** Returns a memory counter, which has different names in the two versions of cgroups. */
export function getMemoryStat(
  { details }: ContainerStats,
  v1Name: string,
  v2Name: string,
): number | undefined {
  const get = (name: string) => getStatsNumber(details, "memory_stats", "stats", name);
  return get(v1Name) ?? get(v2Name);
}

/** Sums a list of block I/O counters over all devices. */
export function sumDiskCounters(
  { details }: ContainerStats,
  list: string,
  operation: "read" | "write",
): number | undefined {
  const entries = getMember(getMember(details, "blkio_stats"), list);
  if (!isJsonArray(entries)) return undefined;
  return entries
    .filter((entry) => String(getMember(entry, "op")).toLowerCase() === operation)
    .reduce((sum: number, entry) => sum + (getStatsNumber(entry, "value") ?? 0), 0);
}

/** Returns the names of a container's network interfaces. */
export function listInterfaces({ details }: ContainerStats): readonly string[] {
  const networks = getMember(details, "networks");
  return isJsonObject(networks) ? Object.keys(networks) : [];
}

function getMember(value: JsonValue | undefined, name: string): JsonValue | undefined {
  return isJsonObject(value) ? getOwnEntry(value, name) : undefined;
}
