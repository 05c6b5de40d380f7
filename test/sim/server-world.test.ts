import { seedTests } from "./seeds.ts";

// These regression seeds exposed false positives caused by bugs in the simulation itself.
seedTests("server", [
  // The checker confused an overwritten entry with the committed entry at the same index. Both had
  // the same command, and the committed entry had already been compacted.
  { seed: 50_727, servers: 3, stormMs: 8_000 },
  // The simulation sent a removal request to a server that was stopping, and wrongly counted the
  // request as successful. It then wiped a server that had not been removed.
  { seed: 51_136, servers: 3, stormMs: 8_000 },
]);
