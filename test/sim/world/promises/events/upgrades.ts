import { UPGRADE_HOLD_KEY } from "../../../../../src/model/index.ts";
import type { WorldAgent } from "../../interfaces.ts";
import type { OperatedCluster } from "../site/cluster.ts";
import type { Site } from "../site/site.ts";
import { restartAgent } from "./machines.ts";
import { waitForLeader } from "./outages.ts";

// A cluster with one of these events starts on the previous release. Neither can follow `UPGRADE`.
export const UPGRADE = "upgrades";
export const DOWNGRADE = "downgrades";

/** Holds the upgrade, and installs this version on all machines. */
export async function beginTrial({ site, operator }: OperatedCluster): Promise<void> {
  const http = ["PUT", `kv/${UPGRADE_HOLD_KEY}`, "yes"] as const;
  await operator.send({ cli: `kv put ${UPGRADE_HOLD_KEY} yes`, http });
  await install(site, undefined);
}

/** Returns from a trial of this version to the previous release. */
export async function goBack(cluster: OperatedCluster): Promise<boolean> {
  const { site } = cluster;
  if (site.hasCurrentFormat) site.fail("a held upgrade", "the cluster has finalized it");
  await beginTrial(cluster);
  await install(site, site.world.plan.oldLogVersion);
  return true;
}

export async function upgrade({ site, operator }: OperatedCluster): Promise<boolean> {
  if (site.hasCurrentFormat) site.fail("a held upgrade", "the cluster has finalized it");
  await install(site, undefined);
  const http = ["DELETE", `kv/${UPGRADE_HOLD_KEY}`] as const;
  await operator.send({ cli: "operator finalize-upgrade", http });
  await site.waitFor("the upgrade is final", () => site.hasCurrentFormat);
  return true;
}

/** Restarts the servers one at a time with another build, and then the clients. */
async function install(site: Site, logVersion: number | undefined): Promise<void> {
  const replace = async (agent: WorldAgent): Promise<void> => {
    if (agent.logVersion === logVersion) return;
    agent.logVersion = logVersion;
    await restartAgent(site, agent);
    await waitForLeader(site);
    await site.call(agent, "GET", "catalog/nodes");
  };
  for (const server of site.runningServers) await replace(server);
  await Promise.all(site.runningClients.map(replace));
}
