import { seedTests } from "./seeds.ts";

// Both seeds exposed false positives in the simulation itself.
seedTests("server", [
  // An overwritten entry and the committed entry at its index, by then compacted, held the same
  // command.
  { seed: 50_727, servers: 3, stormMs: 8_000 },
  // A removal sent to a stopping server was counted as successful, and the target was wiped.
  { seed: 51_136, servers: 3, stormMs: 8_000 },
]);
