import {
  getServiceView,
  type JobRun,
  type JobRunSize,
  type ServiceRow,
  type TaskRow,
} from "../../../model/workload/index.ts";

/** Returns the tasks of one job run, except those that are marked for removal. */
export function listRunTasks(tasks: readonly TaskRow[], iteration: number): readonly TaskRow[] {
  return tasks.filter((task) => task.jobIteration === iteration && task.desiredState !== "remove");
}

/** Returns the iteration numbers of the job runs for which the planner may still create tasks. */
export function listOpenRuns(job: JobRun | undefined): readonly number[] {
  return job === undefined ? [] : [...(job.earlierRuns ?? []), job].map((run) => run.iteration);
}

/** Reports whether a job run has tasks in fewer slots than the completions that it requires. */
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

/**
 * Builds the state of a job's next run. With the overlap policy `allow`, the result lists the
 * earlier runs that still have tasks to create.
 */
export function buildNextRun(service: ServiceRow, tasks: readonly TaskRow[], at: number): JobRun {
  const mayOverlap = getServiceView(service.spec).options.overlap === "allow";
  const { iteration = 0, dueTimes } = service.job ?? {};
  const run = { iteration: iteration + 1, startedAt: at, ...(dueTimes && { dueTimes }) };
  return withEarlierRuns(run, mayOverlap ? listWaitingRuns(service, tasks) : []);
}

/** Replaces a job's list of earlier runs. An empty list is not stored. */
export function withEarlierRuns(job: JobRun, earlierRuns: readonly JobRunSize[]): JobRun {
  const { earlierRuns: _replaced, ...rest } = job;
  return earlierRuns.length === 0 ? rest : { ...rest, earlierRuns };
}
