import { type Job, JobSupervisor, realClock } from "../../src/lib/platform/index.ts";
import type { JobSpec } from "../../src/lib/platform/time/jobs.ts";
import { until } from "./until.ts";

/** A supervisor without a grace period, so that a test sees a job's first failure. */
export class ImmediateJobSupervisor extends JobSupervisor {
  constructor() {
    super(realClock);
  }

  override add(spec: JobSpec): Job {
    return super.add({ ...spec, graceMs: 0 });
  }

  /** Waits until a job fails, and returns its error. */
  async waitForError(name: string): Promise<string> {
    let error = "";
    await until(`the job "${name}" fails`, async () => {
      const fault = this.listOverdue().find((job) => job.name === name)?.fault;
      if (fault?.kind === "failing") error = fault.error;
      return error !== "";
    });
    return error;
  }
}
