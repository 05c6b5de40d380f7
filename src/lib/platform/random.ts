import { randomBytes, randomFillSync } from "node:crypto";
import { assert } from "../util/assert.ts";
import type { RandomSource } from "./interfaces.ts";

/**
 * Size of the random byte pool. Fetching a page from the system costs about the same as fetching 16
 * bytes.
 */
const RANDOM_POOL_BYTES = 4096;

const MAX_WORD = 2 ** 48;
const WORD_BYTES = 6;

/** Random numbers from the system's generator, fetched one page at a time. */
export class SystemRandom implements RandomSource {
  readonly #pool = Buffer.alloc(RANDOM_POOL_BYTES);
  #used = RANDOM_POOL_BYTES;

  int(below: number): number {
    assert(
      Number.isSafeInteger(below) && below > 0 && below <= MAX_WORD,
      "the upper bound must be an integer from 1 to 2^48",
    );
    // Reject values from this limit upward to avoid modulo bias.
    const unbiasedLimit = MAX_WORD - (MAX_WORD % below);
    for (;;) {
      const word = this.#pool.readUIntBE(this.#reserve(WORD_BYTES), WORD_BYTES);
      if (word < unbiasedLimit) return word % below;
    }
  }

  bytes(count: number): Uint8Array {
    return count > RANDOM_POOL_BYTES / 4
      ? new Uint8Array(randomBytes(count))
      : new Uint8Array(this.#pool.subarray(this.#reserve(count), this.#used));
  }

  /** Reserves `count` unused bytes, refilling the pool if necessary, and returns their offset. */
  #reserve(count: number): number {
    if (this.#used + count > this.#pool.length) {
      randomFillSync(this.#pool);
      this.#used = 0;
    }
    this.#used += count;
    return this.#used - count;
  }
}
