import { createHash } from "node:crypto";
import type { StateStore } from "../../src/server/state/index.ts";
import { takeSnapshot } from "../../src/server/state/snapshot.ts";

/** Returns a hash of all tables, for comparing stores. */
export function hashState({ tables }: StateStore): string {
  const snapshot = takeSnapshot(tables, { index: 0, ahead: 0, staged: [], clusterVersion: 0 });
  const hash = createHash("sha256");
  for (const chunk of snapshot.chunks()) hash.update(chunk);
  return hash.digest("hex").slice(0, 16);
}
