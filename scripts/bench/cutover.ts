import type { BenchContext } from "./contestants.ts";
import { runIsolated } from "./isolated.ts";

const CUTOVER_KEYS = 100_000;

export interface CutoverInput {
  readonly keys: number;
  readonly rounds: number;
}

/** Measures the gap of a client swap and the pause of a cutover, in both directions. */
export function benchCutover({ figures, manyKeys, rounds }: BenchContext): Promise<void> {
  const input: CutoverInput = { keys: Math.min(CUTOVER_KEYS, manyKeys), rounds };
  return runIsolated(figures, new URL("cutover-main.ts", import.meta.url), input);
}
