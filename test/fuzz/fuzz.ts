import { messageOf } from "../../src/lib/util/errors.ts";
import { inputOf } from "./mutations.ts";

/** A parser, and what has to hold for it whatever comes in. */
export interface FuzzTarget {
  readonly name: string;
  /** What it reads without complaint. */
  readonly samples: readonly (string | Uint8Array)[];
  /** Throws, or rejects, when something does not hold. That the parser refuses an input in the way it promises is none. */
  readonly check: (input: Buffer) => void | Promise<void>;
}

export interface Finding {
  /** With it the same input is made again, as the first one. */
  readonly seed: number;
  /** The shortest input found with which it fails too. */
  readonly input: Buffer;
  readonly fault: string;
}

/** Processor time that an input may take: hundreds of times what they all do. */
const SLOW_MS = 2_000;
/** How long a shorter input is looked for. */
const SHORTENING_MS = 20_000;

/** Tries one input after the other, from a seed on, for as long as `goesOn` says so. */
export async function fuzz(target: FuzzTarget, seed: number, goesOn: (tried: number) => boolean): Promise<Finding | undefined> {
  const samples = target.samples.map((sample) => Buffer.from(sample));
  for (let tried = 0; goesOn(tried); tried++) {
    const input = inputOf(seed + tried, samples);
    const fault = await faultOf(target, input);
    if (fault !== undefined) return { seed: seed + tried, ...(await shortest(target, { input, fault })) };
  }
  return undefined;
}

/** A sample that the parser refuses tries nothing: every input would be refused for the same reason. */
export async function checkSamples({ name, samples, check }: FuzzTarget): Promise<void> {
  for (const sample of samples) {
    try {
      await check(Buffer.from(sample));
    } catch (error) {
      throw new Error(`A sample of "${name}" fails: ${messageOf(error)}`, { cause: error });
    }
  }
}

/** As text where it is text, otherwise as hex digits. */
export function shownInput(input: Buffer): string {
  const text = input.toString("utf8");
  return Buffer.from(text).equals(input) ? JSON.stringify(text) : `hex ${input.toString("hex")}`;
}

async function faultOf({ check }: FuzzTarget, input: Buffer): Promise<string | undefined> {
  const before = process.cpuUsage();
  try {
    await check(Buffer.from(input)); // a copy, for what parsers give may be a view of it
  } catch (error) {
    return error instanceof Error ? (error.stack ?? error.message) : String(error);
  }
  const tookMs = process.cpuUsage(before).user / 1000;
  return tookMs > SLOW_MS ? `it took ${Math.round(tookMs)} ms` : undefined;
}

/** Leaves out pieces, large ones first, for as long as it still fails. */
async function shortest(target: FuzzTarget, found: Omit<Finding, "seed">): Promise<Omit<Finding, "seed">> {
  let best = found;
  const until = performance.now() + SHORTENING_MS;
  for (let size = Math.ceil(found.input.length / 2); size >= 1; size = size === 1 ? 0 : Math.ceil(size / 2)) {
    for (let at = 0; at < best.input.length && performance.now() < until; ) {
      const input = Buffer.concat([best.input.subarray(0, at), best.input.subarray(at + size)]);
      const fault = await faultOf(target, input);
      if (fault === undefined) at += size;
      else best = { input, fault };
    }
  }
  return best;
}
