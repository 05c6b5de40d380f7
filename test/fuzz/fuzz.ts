import { getErrorMessage } from "../../src/lib/util/errors.ts";
import { generateInput } from "./mutations.ts";

/** A parser and the invariants that must hold for any input. */
export interface FuzzTarget {
  readonly name: string;
  /** Valid inputs, used as the seed corpus. */
  readonly samples: readonly (string | Uint8Array)[];
  /**
   * Throws or rejects if an invariant is violated. Rejecting an input with the parser's documented
   * error is not a violation.
   */
  readonly check: (input: Buffer) => void | Promise<void>;
}

export interface Finding {
  /** The seed that reproduces this input on the first iteration. */
  readonly seed: number;
  /** The shortest failing input found. */
  readonly input: Buffer;
  readonly failure: string;
}

/** CPU time limit per input. It is hundreds of times the normal cost. */
const MAX_CPU_TIME_MS = 2_000;
/** Time limit for minimizing a failing input. */
const MINIMIZE_TIMEOUT_MS = 20_000;

/**
 * Tries inputs from consecutive seeds while `shouldContinue` returns true. Returns the first
 * failure.
 */
export async function fuzz(
  target: FuzzTarget,
  seed: number,
  shouldContinue: (tried: number) => boolean,
): Promise<Finding | undefined> {
  const samples = target.samples.map((sample) => Buffer.from(sample));
  for (let tried = 0; shouldContinue(tried); tried++) {
    const input = generateInput(seed + tried, samples);
    const failure = await runCheck(target, input);
    if (failure !== undefined)
      return { seed: seed + tried, ...(await minimize(target, { input, failure })) };
  }
  return undefined;
}

/**
 * Checks that every sample passes. Mutations of a failing sample would all fail for the same reason
 * and test nothing.
 */
export async function checkSamples({ name, samples, check }: FuzzTarget): Promise<void> {
  for (const sample of samples) {
    try {
      await check(Buffer.from(sample));
    } catch (error) {
      throw new Error(`A sample of "${name}" fails: ${getErrorMessage(error)}`, { cause: error });
    }
  }
}

/** Formats an input as a quoted string if it is valid UTF-8, and as hex otherwise. */
export function formatInput(input: Buffer): string {
  const text = input.toString("utf8");
  return Buffer.from(text).equals(input) ? JSON.stringify(text) : `hex ${input.toString("hex")}`;
}

async function runCheck({ check }: FuzzTarget, input: Buffer): Promise<string | undefined> {
  const before = process.cpuUsage();
  try {
    await check(Buffer.from(input)); // pass a copy, because a parser may return a view of its input
  } catch (error) {
    return error instanceof Error ? (error.stack ?? error.message) : String(error);
  }
  const tookMs = process.cpuUsage(before).user / 1000;
  return tookMs > MAX_CPU_TIME_MS ? `it took ${Math.round(tookMs)} ms` : undefined;
}

/** Minimizes a failing input by removing chunks, largest first, as long as it still fails. */
async function minimize(
  target: FuzzTarget,
  found: Omit<Finding, "seed">,
): Promise<Omit<Finding, "seed">> {
  let best = found;
  const until = performance.now() + MINIMIZE_TIMEOUT_MS;
  for (
    let size = Math.ceil(found.input.length / 2);
    size >= 1;
    size = size === 1 ? 0 : Math.ceil(size / 2)
  ) {
    for (let at = 0; at < best.input.length && performance.now() < until; ) {
      const input = Buffer.concat([best.input.subarray(0, at), best.input.subarray(at + size)]);
      const failure = await runCheck(target, input);
      if (failure === undefined) at += size;
      else best = { input, failure };
    }
  }
  return best;
}
