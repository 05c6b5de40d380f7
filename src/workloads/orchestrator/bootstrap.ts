import { createCa } from "../../lib/pki/index.ts";
import { type ClusterRow, generateSwarmId } from "../../model/workload/index.ts";
import type { OrchestratorContext } from "../../server/index.ts";
import { createDefaultNetworks, DEFAULT_SWARM_SPEC } from "./control/index.ts";
import { omitStoreMetadata } from "./plan/index.ts";

export const DEFAULT_ADDRESS_POOL = "10.0.0.0/8";

/** Settings that `swarm init` fixes for the lifetime of the cluster. */
export type ClusterOptions = Partial<
  Pick<
    ClusterRow,
    | "defaultAddressPools"
    | "subnetSize"
    | "dataPathPort"
    | "authority"
    | "joinSecrets"
    | "restricted"
  >
>;

/**
 * Creates the cluster row and the default networks if the cluster does not exist yet, and marks
 * a swarm as restricted. Rejects like `context.write`.
 */
export async function bootstrapSwarm(
  context: OrchestratorContext,
  options: ClusterOptions,
): Promise<void> {
  const existing = context.view().cluster;
  if (existing !== undefined) {
    // A swarm of data format 2, or one that a cluster from files has become, lacks the mark.
    if (options.restricted !== true || existing.restricted === true) return;
    const put = { ...omitStoreMetadata(existing), restricted: true };
    await context.write([{ table: "clusters", seen: existing.modifyIndex, put }], { atomic: true });
    return;
  }
  const { clock, random } = context.platform;
  const cluster = {
    id: generateSwarmId(random),
    spec: DEFAULT_SWARM_SPEC,
    joinSecrets: options.joinSecrets ?? {
      worker: generateSwarmId(random),
      manager: generateSwarmId(random),
    },
    authority: options.authority ?? (await createCa("swarm-ca", clock.wall())),
    defaultAddressPools: options.defaultAddressPools ?? [DEFAULT_ADDRESS_POOL],
    subnetSize: options.subnetSize ?? 24,
    dataPathPort: options.dataPathPort ?? 4789,
    ...(options.restricted === true && { restricted: true }),
    unlockKey: "",
  };
  await context.write(
    [{ table: "clusters", seen: 0, put: cluster }, ...createDefaultNetworks(random)],
    { atomic: true },
  );
}
