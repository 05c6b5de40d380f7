import {
  getServiceView,
  type JobRun,
  type JobRunSize,
  type ServiceRow,
  type TaskRow,
} from "../../model/workload/index.ts";

/** Returns the tasks that count toward a run. A removed task does not. */
export function listRunTasks(tasks: readonly TaskRow[], iteration: number): readonly TaskRow[] {
  return tasks.filter((task) => task.jobIteration === iteration && task.desiredState !== "remove");
}

/** Returns the numbers of the runs in which the planner may still fill slots. */
export function listOpenRuns(job: JobRun | undefined): readonly number[] {
  return job === undefined ? [] : [...(job.earlierRuns ?? []), job].map((run) => run.iteration);
}

/** Reports whether some of a run's completions have not had a task yet. */
export function hasWaitingCompletions(run: JobRunSize, tasks: readonly TaskRow[]): boolean {
  const started = listRunTasks(tasks, run.iteration);
  return new Set(started.map(({ slot }) => slot)).size < run.completions;
}

/** Returns the runs of a replicated job that have completions left to start, oldest first. */
export function listWaitingRuns(
  { job, spec }: ServiceRow,
  tasks: readonly TaskRow[],
): readonly JobRunSize[] {
  const { mode, options } = getServiceView(spec);
  if (job === undefined || mode.kind !== "replicated-job" || mode.isWorkQueue) return [];
  const { iteration, completions = mode.completions, earlierRuns = [], failedAt } = job;
  const awaitsFirstRun = iteration === 0 && (options.schedule ?? "") !== "";
  const latest = awaitsFirstRun || failedAt !== undefined ? [] : [{ iteration, completions }];
  return [...earlierRuns, ...latest].filter((run) => hasWaitingCompletions(run, tasks));
}

/** Returns a job's next run. If runs may overlap, it records the earlier ones that must continue. */
export function buildNextRun(service: ServiceRow, tasks: readonly TaskRow[], at: number): JobRun {
  const mayOverlap = getServiceView(service.spec).options.overlap === "allow";
  const run = { iteration: (service.job?.iteration ?? 0) + 1, startedAt: at };
  return withEarlierRuns(run, mayOverlap ? listWaitingRuns(service, tasks) : []);
}

/** Replaces a job's list of earlier runs. An empty list is not stored. */
export function withEarlierRuns(job: JobRun, earlierRuns: readonly JobRunSize[]): JobRun {
  const { earlierRuns: _replaced, ...rest } = job;
  return earlierRuns.length === 0 ? rest : { ...rest, earlierRuns };
}
