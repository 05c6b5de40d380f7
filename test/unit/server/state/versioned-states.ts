import { assertDone, StoreHarness } from "./harness.ts";

const POLICY = {
  table: "aclPolicies",
  seen: 0,
  put: { id: "p", name: "p", description: "", rules: "", datacenters: [] },
} as const;

/** Returns a state whose cluster version is `version`. */
export function createHarnessAtVersion(version: number): StoreHarness {
  const bench = new StoreHarness();
  if (version >= 1) assertDone(bench.run("acl.write", { changes: [POLICY], whole: true, at: 0 }));
  if (version >= 2) assertDone(bench.run("version.raise", { version }));
  return bench;
}

export const snapshotChunks = (bench: StoreHarness): Uint8Array[] => [
  ...bench.store.snapshot().chunks(),
];
