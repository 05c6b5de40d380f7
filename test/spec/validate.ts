import { getErrorMessage } from "../../src/lib/util/errors.ts";
import type { Specification } from "./quint.ts";
import { Recorder } from "./recorder.ts";
import { runSchedule } from "./schedule.ts";
import { formatStep, type Step } from "./values.ts";

/** The invariants are expensive, so they are checked only at this interval and at the end. */
const INVARIANT_INTERVAL_STEPS = 100;

export interface Trace {
  readonly seed: number;
  readonly steps: readonly Step[];
  /** The message of the exception that ended the run, such as a failed assertion of the core. */
  readonly error?: string;
}

export function recordTrace(seed: number): Trace {
  const recorder = new Recorder();
  try {
    runSchedule(seed, recorder);
    return { seed, steps: recorder.steps };
  } catch (error) {
    return { seed, steps: recorder.steps, error: getErrorMessage(error) };
  }
}

/** Returns `undefined` if the specification allows the trace, and otherwise a report. */
export function findViolation(specification: Specification, trace: Trace): string | undefined {
  const { seed, steps, error } = trace;
  const take = specification.begin();
  const report = (at: number, finding: string): string =>
    [
      `Seed ${seed}, step ${at + 1}: ${formatStep(steps[at] as Step)}`,
      finding,
      `Replay it with: npm run spec -- --seed ${seed} --trace`,
    ].join("\n");
  for (const [at, step] of steps.entries()) {
    const checksInvariants = at % INVARIANT_INTERVAL_STEPS === 0 || at === steps.length - 1;
    const rule = take(step) ?? (checksInvariants ? take(["safety"]) : undefined);
    if (rule !== undefined) return report(at, `Violated rule: ${rule}`);
  }
  return error === undefined
    ? undefined
    : report(steps.length - 1, `A server then threw: ${error}`);
}
