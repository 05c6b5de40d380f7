// What an agent would refuse after its start, decided without starting.
import { splitJoinAddress } from "../../cluster/gossip/index.ts";
import { ignoreNotFound, ignoreOperationalError, KvorumError } from "../../lib/util/errors.ts";
import { getIpFamily, parseBackupLocation } from "../config/index.ts";
import { getPendingCertificate, lacksCertificate, MISSING_CERTIFICATE_MESSAGE } from "./https.ts";
import { listSavedMembers } from "./membership/pools.ts";
import { previewPeerAdmission, runStartChecks, type StartOptions } from "./start-checks.ts";

/**
 * Lists what the started agent would refuse to do. Rejects if it would not start. `isJoining` says
 * whether its configuration makes it a member of a cluster.
 */
export async function listRestrictions(start: StartOptions, isJoining: boolean): Promise<string[]> {
  if (start.isOutsideCluster) return [];
  await runStartChecks(start, "peers");
  const isHttpsOff = lacksCertificate(start.config) && getPendingCertificate(start) === undefined;
  return [
    ...(await listPeerRestrictions(start, isJoining)),
    ...(isHttpsOff ? [MISSING_CERTIFICATE_MESSAGE] : []),
    ...(await captureRefusal(() => checkBackupDirectory(start))),
  ];
}

async function listPeerRestrictions(start: StartOptions, isJoining: boolean): Promise<string[]> {
  const { config } = start;
  const saved = await listSavedMembers(start);
  // An agent outside any cluster gets its keys from `kvorum init` or `swarm join`.
  if (!isJoining && saved.length === 0) return [];
  const admission = await previewPeerAdmission(start);
  const { startJoin, retryJoin, startJoinWan, retryJoinWan } = config.join;
  const findFirstRefusal = (pool: "lan" | "wan", addresses: readonly string[]): string[] =>
    listIps(addresses)
      .flatMap((ip) => admission.findAddressRefusal(pool, ip) ?? [])
      .slice(0, 1);
  const runsPrograms = !config.engine.isStoreOnly || config.agent.remoteExec;
  return [
    ...(runsPrograms ? await captureRefusal(() => admission.checkMayRunWorkloads()) : []),
    ...findFirstRefusal("lan", [...startJoin, ...retryJoin, ...saved]),
    ...findFirstRefusal("wan", [...startJoinWan, ...retryJoinWan]),
  ];
}

/** Returns the IP addresses among join addresses. Host names are not resolved. */
function listIps(addresses: readonly string[]): string[] {
  return addresses.flatMap((address) => {
    try {
      const { host } = splitJoinAddress(address, 1);
      return getIpFamily(host) === undefined ? [] : host;
    } catch (error) {
      return ignoreOperationalError(error) ?? [];
    }
  });
}

/** Rejects if a server would not use its backup directory. A bucket needs no marker. */
async function checkBackupDirectory({ config, platform }: StartOptions): Promise<void> {
  const { directory } = config.backup;
  if (!config.server || directory === "") return;
  if (parseBackupLocation(directory)?.kind !== "directory") return;
  const { listBackups, openDestination, requireMarker } = await import("../backup/index.ts");
  const destination = await openDestination(directory, { platform });
  const backups = (await listBackups(destination).catch(ignoreNotFound)) ?? [];
  if (backups.length === 0) await requireMarker(destination, config.datacenter);
}

/** Returns the message of a check's operational error, if it has one. */
async function captureRefusal(check: () => unknown): Promise<string[]> {
  try {
    await check();
    return [];
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    return [error.message];
  }
}
