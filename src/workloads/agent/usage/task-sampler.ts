import type { Clock, ResourceUsageReader, UsageCounters } from "../../../lib/platform/index.ts";
import { mapConcurrently } from "../../../lib/util/async/concurrency-limiter.ts";
import { type ContainerUsage, getTaskDisplayName, type TaskSample } from "../../../model/index.ts";
import { fetchEngineStats, toUsageCounters } from "./engine-stats.ts";
import type { LocalTaskLister, TaskUsageTargets, UsageTarget } from "./interfaces.ts";
import { computeRate, roundCpuCores } from "./rates.ts";

/** Number of containers to sample before yielding to the event loop. One batch takes about 3 ms. */
const CONTAINER_STATS_BATCH_SIZE = 32;
/** Maximum number of concurrent requests to the engine's stats API. */
const ENGINE_STATS_CONCURRENCY = 32;

interface Reading extends UsageCounters {
  readonly at: number;
}

/**
 * Counter readings, keyed by container ID or process directory. A replacement container therefore
 * never inherits its predecessor's reading.
 */
type Readings = ReadonlyMap<string, Reading>;

/** Turns the counters of containers and processes into samples. */
export class TaskSampler {
  readonly #meter: ResourceUsageReader;
  readonly #clock: Pick<Clock, "now" | "soon">;
  #previous: Readings = new Map();

  constructor(meter: ResourceUsageReader, clock: Pick<Clock, "now" | "soon">) {
    this.#meter = meter;
    this.#clock = clock;
  }

  /**
   * Returns a usage sample for each task. Rates need two readings, so a task is omitted unless the
   * previous call also read all of its running containers.
   */
  async sample(
    tasks: readonly TaskUsageTargets[],
    engine: LocalTaskLister["engine"],
  ): Promise<readonly TaskSample[]> {
    const targets = tasks.flatMap((task) => task.targets);
    const before = this.#previous;
    const after = new Map([
      ...(await this.#readProcesses(targets)),
      ...(await this.#readContainers(targets, engine)),
    ]);
    this.#previous = after;
    return tasks.flatMap((task) => buildSample(task, before, after) ?? []);
  }

  getLatestCounters(target: UsageTarget): UsageCounters | undefined {
    return this.#previous.get(getKey(target));
  }

  async #readProcesses(targets: readonly UsageTarget[]): Promise<Readings> {
    const directories = targets.filter((target) => target.kind === "process").map(getKey);
    const trees = await this.#meter.readProcessTrees(directories);
    return new Map([...trees].map(([key, counters]) => [key, this.#addTime(counters)]));
  }

  async #readContainers(
    targets: readonly UsageTarget[],
    engine: LocalTaskLister["engine"],
  ): Promise<Readings> {
    const readings = new Map<string, Reading>();
    const hidden: string[] = [];
    const containers = targets.filter((target) => target.kind === "container");
    for (const [index, { id, pid }] of containers.entries()) {
      const counters = this.#meter.readContainer(id, pid);
      if (counters === undefined) hidden.push(id);
      else readings.set(id, this.#addTime(counters));
      if ((index + 1) % CONTAINER_STATS_BATCH_SIZE === 0)
        await new Promise<void>((resume) => this.#clock.soon(resume));
    }
    if (engine === undefined) return readings;
    await mapConcurrently(hidden, ENGINE_STATS_CONCURRENCY, async (id) => {
      const counters = toUsageCounters(await fetchEngineStats(engine, id));
      if (counters !== undefined) readings.set(id, this.#addTime(counters));
    });
    return readings;
  }

  #addTime(counters: UsageCounters): Reading {
    return { ...counters, at: this.#clock.now() };
  }
}

function buildSample(
  { task, targets }: TaskUsageTargets,
  before: Readings,
  after: Readings,
): TaskSample | undefined {
  const containers: ContainerUsage[] = [];
  let windowMs = 0;
  for (const target of targets) {
    const [first, second] = [before.get(getKey(target)), after.get(getKey(target))];
    if (first === undefined || second === undefined) return undefined;
    windowMs = second.at - first.at;
    const cores = computeRate(first.cpuSeconds, second.cpuSeconds, windowMs);
    if (cores === undefined) return undefined;
    const { memoryBytes } = second;
    containers.push({ name: target.name, cpuCores: roundCpuCores(cores), memoryBytes });
  }
  if (containers.length === 0) return undefined;
  const identity = { id: task.id, serviceId: task.serviceId, name: getTaskDisplayName(task) };
  return { ...identity, windowMs: Math.round(windowMs), containers };
}

function getKey(target: UsageTarget): string {
  return target.kind === "container" ? target.id : target.directory;
}
