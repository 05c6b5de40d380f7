import type { BenchContext, Contestant } from "../contestants.ts";
import { runIsolated } from "../isolated.ts";

/** A multiple of the intervals of checks, scrapes and registrations. */
const MEASURED_SECONDS = 60;

export interface DayInput {
  readonly contestants: readonly Contestant[];
  readonly warmUpSeconds: number;
  readonly measuredSeconds: number;
}

/** Measures a site whose agents are never busy, so that most of their code stays unoptimized. */
export function benchDay({ contestants, figures, warmUpSeconds }: BenchContext): Promise<void> {
  const measuredSeconds = Math.min(MEASURED_SECONDS, warmUpSeconds);
  const input: DayInput = { contestants, warmUpSeconds, measuredSeconds };
  return runIsolated(figures, new URL("main.ts", import.meta.url), input);
}
