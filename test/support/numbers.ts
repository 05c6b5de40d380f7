/**
 * Creates a seeded 32-bit xorshift generator of integers from 0 to `below` - 1, so that failures
 * are reproducible.
 */
export function createSeededRandom(seed: number): (below: number) => number {
  let state = seed * 2654435761 + 1;
  return (below) => {
    state ^= state << 13;
    state ^= state >>> 17;
    state ^= state << 5;
    return (state >>> 0) % below;
  };
}
