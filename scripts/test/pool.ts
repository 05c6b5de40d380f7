// Decides when each job starts.
import { setTimeout } from "node:timers/promises";
import { measureBusyCores } from "./cpu.ts";
import type { Duration, Durations } from "./durations.ts";

export interface PoolOptions {
  readonly cores: number;
  /** This many jobs run at once, however busy the machine is. */
  readonly minJobs: number;
  readonly maxJobs: number;
  readonly durations: Durations;
}

interface NamedJob {
  readonly name: string;
}

/** A job without a record starts early, in case it is long. */
const UNKNOWN_DURATION: Duration = { wallSeconds: 100, cpuSeconds: 60 };
/** Time for which the load of the running jobs is measured before another one is added. */
const LOAD_WINDOW_MS = 1_500;
const MIN_IDLE_CORES = 0.5;

/** Runs every job once. The longest start first, so that none of them runs alone at the end. */
export async function runPool<J extends NamedJob>(
  jobs: readonly J[],
  options: PoolOptions,
  run: (job: J) => Promise<void>,
): Promise<void> {
  const getWallSeconds = (job: J): number => getDuration(job, options).wallSeconds;
  const queue = jobs.toSorted((a, b) => getWallSeconds(b) - getWallSeconds(a));
  const running = new Map<J, Promise<unknown>>();
  const waitForRoom = async (): Promise<J | undefined> => {
    const getBusyCores = measureBusyCores();
    const loadWindow = setTimeout(LOAD_WINDOW_MS, "elapsed");
    const outcome = await Promise.race([loadWindow, ...running.values()]);
    if (outcome !== "elapsed") return undefined;
    const busyCores = getBusyCores();
    return queue.find((job) => hasRoomFor([...running.keys(), job], busyCores, options));
  };
  while (queue.length > 0) {
    const job = running.size < options.minJobs ? queue[0] : await waitForRoom();
    if (job === undefined) continue;
    queue.splice(queue.indexOf(job), 1);
    const finished = run(job).then(() => running.delete(job));
    running.set(job, finished);
  }
  await Promise.all(running.values());
}

/**
 * Reports whether the pool may grow to these jobs. The machine must have idle time now, and their
 * recorded load must fit too, because a job that waits at the moment will need its share again.
 */
export function hasRoomFor(
  jobs: readonly NamedJob[],
  busyCores: number,
  options: PoolOptions,
): boolean {
  const { cores, maxJobs } = options;
  const recordedCores = jobs
    .map((job) => getDuration(job, options))
    .reduce((sum, { cpuSeconds, wallSeconds }) => sum + cpuSeconds / Math.max(1, wallSeconds), 0);
  return jobs.length <= maxJobs && cores - busyCores >= MIN_IDLE_CORES && recordedCores <= cores;
}

function getDuration({ name }: NamedJob, { durations }: PoolOptions): Duration {
  return durations.get(name) ?? UNKNOWN_DURATION;
}
