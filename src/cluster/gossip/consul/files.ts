import { join } from "node:path";

export type PoolKind = "lan" | "wan";

/** Returns the paths of a pool's snapshot and keyring, using Consul's file names. */
export function getPoolFilePaths(
  dataDir: string,
  kind: PoolKind,
): { readonly snapshot: string; readonly keyring: string } {
  const name = kind === "lan" ? "local" : "remote";
  return {
    snapshot: join(dataDir, "serf", `${name}.snapshot`),
    keyring: join(dataDir, "serf", `${name}.keyring`),
  };
}
