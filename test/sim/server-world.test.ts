import { seedTests } from "./seeds.ts";

// Both seeds exposed false positives in the simulation itself.
seedTests("server", [
  // An overwritten entry held the same command as the committed entry at that index, which had
  // already been compacted.
  { seed: 50_727, servers: 3, stormMs: 8_000 },
  // A removal sent to a stopping server was counted as successful, and the target was wiped.
  { seed: 51_136, servers: 3, stormMs: 8_000 },
]);
