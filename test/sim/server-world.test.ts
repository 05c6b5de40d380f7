import { seedTests } from "./seeds.ts";

// These regression seeds exposed false positives caused by bugs in the simulation itself.
seedTests("server", [
  // An overwritten entry contained the same command as the committed entry at its index. The
  // committed entry had already been compacted.
  { seed: 50_727, servers: 3, stormMs: 8_000 },
  // A removal request sent to a stopping server was wrongly counted as successful, so the server to
  // be removed was wiped.
  { seed: 51_136, servers: 3, stormMs: 8_000 },
]);
