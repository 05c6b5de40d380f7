import { TimeSlicer } from "../../../lib/platform/index.ts";
import {
  createTimeGrid,
  type NodeUsageHistory,
  type ServiceUsageHistory,
  TASK_METRICS,
  type TaskMetric,
  type TaskUsageBuffer,
  type TaskUsageColumns,
  type TaskUsageHistory,
  type TimeGrid,
  type UsageSeriesValues,
  type UsageTimeline,
} from "../../../model/index.ts";
import { deriveNodeId } from "../activation.ts";
import { findService, getNodeCapacity, isRunning, mapNodeMetrics } from "./latest.ts";
import type { UsageStore } from "./store.ts";

/** Maximum number of individual task histories that a service's usage history includes. */
const MAX_TASK_SERIES_PER_SERVICE = 50;

/** Each metric's values at evenly spaced timestamps. Missing values are NaN. */
type RawColumns = Readonly<Record<TaskMetric, number[]>>;

interface ServiceTask {
  readonly log: Readonly<TaskUsageBuffer>;
  readonly node: string;
  readonly isRunning: boolean;
  /** The slot of a running task. Ended tasks have the highest number. */
  readonly slot: number;
}

/** Reads the history of the node with this agent name or node ID. */
export function readNodeUsageHistory(
  store: UsageStore,
  { node, windowMs }: { readonly node: string; readonly windowMs: number },
): NodeUsageHistory | undefined {
  const { view, members } = store.options;
  const name =
    view().nodes.get(node)?.agentName ??
    store.findMember(node)?.name ??
    members().find(({ id }) => deriveNodeId(id) === node)?.name ??
    node;
  if (store.findMember(name) === undefined) return undefined;
  const now = store.options.clock.now();
  const grid = createTimeGrid(now, windowMs);
  const series = store.logs.get(name)?.series;
  const latest = store.getNodeSample(name);
  const columns = mapNodeMetrics((metric, column) => {
    const values = series?.read(grid, column) ?? createGap(grid);
    if (latest !== undefined)
      holdLatest(values, grid, now - latest.ageMs, latest.sample.metrics[metric]);
    return toColumn(values);
  });
  return { name, capacity: getNodeCapacity(store, name), ...getTimeline(store, grid), ...columns };
}

/** Reads the history of the service with this name or ID, in total and by task. */
export async function readServiceUsageHistory(
  store: UsageStore,
  request: { readonly service: string; readonly windowMs: number },
): Promise<ServiceUsageHistory | undefined> {
  const service = findService(store.options.view(), request.service);
  if (service === undefined) return undefined;
  const grid = createTimeGrid(store.options.clock.now(), request.windowMs);
  const total = { cpuCores: createGap(grid), memoryBytes: createGap(grid) };
  const measuredTasks = createGap(grid);
  const slices = new TimeSlicer(store.options.clock);
  const all = await slices.drive(listServiceTasks(store, service.id, grid));
  const tasks: TaskUsageHistory[] = [];
  for (const task of all) {
    const columns = readTask(store, task, grid);
    for (const metric of TASK_METRICS) addColumn(total[metric], columns[metric]);
    addColumn(measuredTasks, columns.cpuCores, 1);
    const { log, node, isRunning } = task;
    if (tasks.length < MAX_TASK_SERIES_PER_SERVICE)
      tasks.push({ id: log.id, name: log.name, node, isRunning, ...toTaskColumns(columns) });
    await slices.next();
  }
  return {
    id: service.id,
    name: service.spec.Name,
    ...getTimeline(store, grid),
    ...toTaskColumns(total),
    measuredTasks: toColumn(measuredTasks),
    tasks,
    omittedTasks: all.length - tasks.length,
  };
}

/**
 * Lists the tasks that have samples in the time window. Running tasks come first, ordered by slot,
 * followed by ended tasks, most recent first.
 */
function* listServiceTasks(
  store: UsageStore,
  serviceId: string,
  grid: TimeGrid,
): Generator<void, ServiceTask[]> {
  const rows = store.options.view().tasksOfService(serviceId).filter(isRunning);
  const slots = new Map(rows.map(({ id, slot }) => [id, slot]));
  const tasks: ServiceTask[] = [];
  for (const [node, nodeLog] of store.logs) {
    for (const log of nodeLog.tasks.values()) {
      if (log.serviceId !== serviceId || log.updatedAt < (grid.first - 1) * grid.stepMs) continue;
      const slot = slots.get(log.id) ?? Number.MAX_SAFE_INTEGER;
      tasks.push({ log, node, isRunning: slots.has(log.id), slot });
    }
    yield;
  }
  return tasks.sort(
    (a, b) => a.slot - b.slot || (a.isRunning ? 0 : b.log.updatedAt - a.log.updatedAt),
  );
}

function readTask(store: UsageStore, task: ServiceTask, grid: TimeGrid): RawColumns {
  const { log, node } = task;
  const latest = task.isRunning ? store.getTaskSample(node, log.id) : undefined;
  const read = (metric: TaskMetric): number[] => {
    const values = log.series.read(grid, TASK_METRICS.indexOf(metric));
    holdLatest(values, grid, log.updatedAt, latest?.[metric]);
    return values;
  };
  return { cpuCores: read("cpuCores"), memoryBytes: read("memoryBytes") };
}

/**
 * Repeats the latest sample up to the end of the time window. Otherwise a service's total would dip
 * at its newest point, because not all nodes have reported yet.
 */
function holdLatest(values: number[], grid: TimeGrid, at: number, value: number | undefined): void {
  const nextRow = Math.floor(at / grid.stepMs) + 1 - grid.first;
  if (value !== undefined) values.fill(value, Math.max(0, nextRow));
}

/**
 * Adds `values` to `sums` element by element, skipping NaN values. If `weight` is set, adds
 * `weight` instead of each value. An element of `sums` stays NaN until a number is added to it.
 */
function addColumn(sums: number[], values: readonly number[], weight?: number): void {
  for (let row = 0; row < values.length; row++) {
    const value = values[row] ?? Number.NaN;
    if (!Number.isNaN(value)) sums[row] = (sums[row] || 0) + (weight ?? value);
  }
}

function createGap({ count }: TimeGrid): number[] {
  return new Array<number>(count).fill(Number.NaN);
}

function getTimeline({ options: { clock } }: UsageStore, grid: TimeGrid): UsageTimeline {
  const stepSeconds = grid.stepMs / 1_000;
  const start = Math.round((clock.wall() - clock.now()) / 1_000) + grid.first * stepSeconds;
  const timestamps = Array.from({ length: grid.count }, (_, row) => start + row * stepSeconds);
  return { timestamps, stepSeconds };
}

function toTaskColumns({ cpuCores, memoryBytes }: RawColumns): TaskUsageColumns {
  return { cpuCores: toColumn(cpuCores), memoryBytes: toColumn(memoryBytes) };
}

/** Rounds to the precision of the stored 32-bit floats, which keeps the JSON short. */
function toColumn(values: readonly number[]): UsageSeriesValues {
  return values.map((value) => (Number.isNaN(value) ? null : Number(value.toPrecision(6))));
}
