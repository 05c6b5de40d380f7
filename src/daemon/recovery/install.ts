import {
  isLogCovered,
  planEpoch,
  type RaftConfigurationServer,
  storeEpoch,
} from "../../cluster/raft/index.ts";
import {
  type DataEncryption,
  deletePeersFile,
  openDataDirectory,
  replaceStorage,
  writeEpochFile,
} from "../../cluster/storage/index.ts";
import { DiskSpaceGuard, type Platform } from "../../lib/platform/index.ts";
import { asLogIndex, asTerm } from "../../lib/util/ids.ts";
import { LOG_VERSION, PREVIOUS_RELEASE, UPGRADE_HOLD_KEY } from "../../model/index.ts";
import {
  createUpgradeHold,
  getEntryLogVersion,
  getSnapshotClusterVersion,
  recordDroppedVoters,
} from "../../server/state/index.ts";
import { toComparedLog } from "./histories.ts";
import type { InstallPlan } from "./plan.ts";
import { LOCK_NOTICE, mayLoseWrites, needsUpgradeHold } from "./precautions.ts";
import type { Reporter } from "./report.ts";
import { chooseAcls, describeAcls, type Rewind } from "./rewind.ts";
import type { Source } from "./sources/source.ts";

export interface InstallTarget extends Partial<Reporter> {
  readonly platform: Pick<Platform, "log" | "random">;
  /** The data directory of a stopped server. */
  readonly directory: string;
  readonly encryption: DataEncryption;
  /** The files that the directory holds now. */
  readonly own: Source;
  readonly servers: readonly RaftConfigurationServer[];
  /** Missing unless the plan goes back in time, and the replaced state is at hand. */
  readonly rewind?: Rewind | undefined;
  /** Whether the replaced state shows all locks, and the delays of those that have ended. */
  readonly showsAllLocks?: boolean;
}

/** Sets a stopped server's files aside, and starts a new epoch. Returns the number of keys. */
export async function installEpoch(plan: InstallPlan, target: InstallTarget): Promise<number> {
  const { trace, history } = plan;
  const { directory, encryption, own, servers, rewind } = target;
  const { files } = encryption;
  const platform = { ...target.platform, files };
  await using _lock = await openDataDirectory({ platform, directory, encryption });
  const isJoint = servers.length > 1;
  // Servers that are recovered together must derive the same epoch, even if one of them crashed and
  // is now repeating its recovery.
  const isRepeated = isJoint && trace.configuration.recoveredAt === trace.index;
  const meta = planEpoch(
    {
      last: { term: asTerm(trace.term), index: asLogIndex(trace.index) },
      replaces: isJoint ? history.epoch : plan.replaces,
      isRepeated,
      servers,
      lineage: (isRepeated ? trace.configuration.lineage : undefined) ?? plan.lineage,
    },
    platform.random,
  );
  const { epoch = "" } = meta.configuration;
  const state = await trace.build();
  const replaced = rewind && { ...rewind.replaced, acls: chooseAcls(plan, state, rewind) };
  const aclNotes = mayLoseWrites(plan, servers) ? describeAcls(plan, state, rewind) : [];
  // Going back in time must not finalize an upgrade.
  const hold = replaced?.state.tables.kv.rows.get(UPGRADE_HOLD_KEY);
  // Servers that are recovered together must build equal states, even if their formats differ.
  const isUpgrading = isJoint
    ? state.clusterVersion === PREVIOUS_RELEASE.logVersion
    : needsUpgradeHold(own) && state.clusterVersion < LOG_VERSION;
  if ((hold !== undefined || isUpgrading) && !state.tables.kv.rows.get(UPGRADE_HOLD_KEY))
    state.tables.kv.put(createUpgradeHold(hold));
  const mayLoseLocks = mayLoseWrites(plan, servers) && target.showsAllLocks !== true;
  if (!isRepeated) state.beginEpoch(epoch, meta.index, replaced, mayLoseLocks);
  // An earlier epoch can have had other servers than those that this recovery drops.
  const dropped = (replaced && own.configuration) ?? history.configuration;
  // The operator has chosen the size of a cluster whose servers are recovered together.
  if (!isJoint) recordDroppedVoters(state, dropped.servers, servers);
  let sizeBytes = 0;
  for (const chunk of state.snapshot().chunks()) {
    sizeBytes += chunk.length;
    await target.onProgress?.("Writing the new snapshot");
  }
  await new DiskSpaceGuard({ files, directory, getKeptBytes: () => 0 }).expect(sizeBytes);
  const isCovered =
    trace.missing.length === 0 &&
    !trace.hasPassedPoint &&
    isLogCovered(plan.lineage, toComparedLog(own), own.log?.isEndKnown === true);
  const versions = { entryVersion: getEntryLogVersion, snapshotVersion: getSnapshotClusterVersion };
  const options = { platform, directory, encryption, versions };
  await using _storage = await replaceStorage(options, { isCovered }, async (storage) => {
    await storeEpoch({ storage, machine: state }, meta);
    await writeEpochFile(files, directory, { newest: epoch, own: epoch, nodeId: own.log?.nodeId });
  });
  await deletePeersFile(files, directory);
  for (const line of aclNotes) target.print?.(line);
  if (mayLoseLocks) target.print?.(LOCK_NOTICE);
  return state.tables.kv.rows.size;
}
