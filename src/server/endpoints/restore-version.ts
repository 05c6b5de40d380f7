import type { ServerContext } from "../context.ts";
import type { SnapshotArchive } from "../snapshot-archive/index.ts";
import { createUpgradeRequiredError, inspectSnapshot, LOG_VERSION } from "../state/index.ts";

/**
 * Throws an error with code `unavailable` if a server of the cluster is too old to load the
 * archive.
 */
export async function checkSnapshotRestorable(
  { logVersions }: ServerContext,
  archive: SnapshotArchive,
): Promise<void> {
  await logVersions.negotiation;
  if (logVersions.common >= LOG_VERSION) return;
  if (archive.header.stateFormat === undefined)
    throw createUpgradeRequiredError("a Consul snapshot");
  const { logVersion } = await inspectSnapshot(archive.chunks());
  if (logVersion > logVersions.common) throw createUpgradeRequiredError("this snapshot");
}
