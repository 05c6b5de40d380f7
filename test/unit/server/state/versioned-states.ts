import { Bench, done } from "./harness.ts";

const POLICY = { table: "aclPolicies", seen: 0, put: { id: "p", name: "p", description: "", rules: "", datacenters: [] } } as const;

/** Returns a state whose cluster version is `version`. */
export function benchAt(version: number): Bench {
  const bench = new Bench();
  if (version >= 1) done(bench.run("acl.write", { changes: [POLICY], whole: true, at: 0 }));
  if (version >= 2) done(bench.run("version.raise", { version }));
  return bench;
}

export const chunksOf = (bench: Bench): Uint8Array[] => [...bench.store.snapshot().chunks()];
