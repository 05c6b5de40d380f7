import { join } from "node:path";
import {
  isEpochReplacedBy,
  type RaftConfiguration,
  recoverFromState,
} from "../../cluster/raft/index.ts";
import {
  deletePeersFile,
  readIntactData,
  readMasterKeys,
  replaceStorage,
} from "../../cluster/storage/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { asLogIndex, type NodeId } from "../../lib/util/ids.ts";
import {
  buildPlan,
  type DataDirectory,
  type RecoveryOptions,
  type RecoveryPlan,
  withStoppedServer,
} from "./recovery.ts";

/**
 * Like `recoverCluster`, but takes the state from a snapshot file, and sets the server's own log and
 * snapshots aside. Changes nothing unless `confirm` accepts the plan.
 */
export async function recoverFromSnapshot(
  options: RecoveryOptions,
  path: string,
  confirm: (plan: RecoveryPlan) => boolean,
): Promise<RecoveryPlan> {
  const { platform, directory, keyFile = "" } = options;
  const { files, clock, random } = platform;
  const { loadStateFile } = await import("../backup/index.ts");
  const masters = keyFile === "" ? [] : await readMasterKeys(files, keyFile);
  const { state, term, configuration: saved } = await loadStateFile(files, path, masters);
  const index = asLogIndex(state.toLogIndex(state.lastIndex));
  return withStoppedServer(options, async (storageOptions, data) => {
    const own = (await readIntactData(files, directory, storageOptions.encryption?.keys))
      .configuration;
    const { id, isStored } = await findOwnId(data, own);
    // The new epoch must replace the one that the other servers have, even if the file is older.
    const isOwnOutdated =
      own === undefined || isEpochReplacedBy(own.epoch ?? "", saved.epoch ?? "");
    const { servers, epoch = "" } = isOwnOutdated ? saved : own;
    const snapshot = { index, term, configuration: { servers, epoch }, configurationIndex: index };
    const plan = {
      ...buildPlan(id, { entries: [], snapshot }, options),
      losses: [
        `Writes after index ${state.lastIndex}, at which "${path}" ends, are lost`,
        "This server's log and snapshots move to raft/damaged",
        "Other servers with damaged data are refilled; those with intact data must come back without it",
      ],
    };
    if (!confirm(plan)) return plan;
    if (!isStored) {
      await files.remove(join(directory, "node-id"));
      await data.nodeId(id);
    }
    const configuration = { servers: plan.after };
    await using _storage = await replaceStorage(storageOptions, (storage) =>
      recoverFromState({ storage, machine: state, clock, random, configuration }, snapshot),
    );
    await deletePeersFile(files, directory);
    return plan;
  });
}

/** Returns the server's ID. If `node-id` is damaged, the log of a cluster of one still has it. */
async function findOwnId(
  data: DataDirectory,
  configuration: RaftConfiguration | undefined,
): Promise<{ readonly id: NodeId; readonly isStored: boolean }> {
  try {
    return { id: await data.nodeId(undefined), isStored: true };
  } catch (error) {
    const [only, ...others] = configuration?.servers ?? [];
    const isDamaged = error instanceof KvorumError && error.code === "corrupt";
    if (!isDamaged || only === undefined || others.length > 0) throw error;
    return { id: only.id, isStored: false };
  }
}
