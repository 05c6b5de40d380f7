import type { Clock, JobSupervisor } from "../../../src/lib/platform/index.ts";
import type { JobSpec } from "../../../src/lib/platform/time/jobs.ts";
import type { FeatureRun, WorldAgent } from "../world/interfaces.ts";

/** Lets a job with an interval of ten minutes or more run every half minute. */
function shortenLongTimers(clock: Clock): Clock {
  return {
    now: () => clock.now(),
    wall: () => clock.wall(),
    soon: (run) => clock.soon(run),
    after: (ms, run) => clock.after(ms >= 600_000 ? 30_000 : ms, run),
  };
}

/** Makes the jobs of simulated agents fail or hang, inside their real loops. */
export class JobFaults {
  /** Replaces the limits of the runs that have a fault, which saves simulated time. */
  limits: Pick<JobSpec, "graceMs" | "timeoutMs"> = {};
  /** The jobs that have no runs into which a fault could be injected. */
  readonly passiveNames = new Set<string>();
  readonly #supervisors = new Map<WorldAgent, JobSupervisor>();
  readonly #faults = new Map<string, () => Promise<void>>();

  readonly extendPlatform: NonNullable<FeatureRun["extendPlatform"]> = (
    { agent },
    { clock, jobs },
  ) => {
    this.#supervisors.set(agent, jobs);
    const add = jobs.add.bind(jobs);
    jobs.add = (spec) => {
      if (spec.isPassive) this.passiveNames.add(spec.name);
      let isFaulty = false;
      const getSetting = (_: JobSpec, key: keyof JobSpec) =>
        (isFaulty ? { ...spec, ...this.limits } : spec)[key];
      const job = add(new Proxy(spec, { get: getSetting }));
      const run = job.run.bind(job);
      job.run = (work) => {
        const fault = this.#faults.get(`${agent.name} ${spec.name}`);
        isFaulty = fault !== undefined;
        if (fault === undefined) return run(work);
        return run(async () => {
          await fault();
          isFaulty = false;
          return work();
        });
      };
      return job;
    };
    return { clock: shortenLongTimers(clock) };
  };

  listJobs(agent: WorldAgent): ReturnType<JobSupervisor["list"]> {
    return this.#supervisors.get(agent)?.list() ?? [];
  }

  /** Makes each run of a job throw, until the result is disposed. */
  fail(agent: WorldAgent, name: string, error: Error): Disposable {
    const key = `${agent.name} ${name}`;
    this.#faults.set(key, () => Promise.reject(error));
    return { [Symbol.dispose]: () => void this.#faults.delete(key) };
  }

  /** Blocks the next run of a job, until the result is disposed. */
  hang(agent: WorldAgent, name: string): Disposable {
    const key = `${agent.name} ${name}`;
    const blocked: (() => void)[] = [];
    this.#faults.set(key, () => new Promise((resolve) => blocked.push(resolve)));
    return {
      [Symbol.dispose]: () => {
        this.#faults.delete(key);
        for (const resume of blocked) resume();
      },
    };
  }
}
