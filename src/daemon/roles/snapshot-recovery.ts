import { isEpochReplacedBy, recoverFromState } from "../../cluster/raft/index.ts";
import {
  deletePeersFile,
  readIntactData,
  readMasterKeys,
  replaceStorage,
} from "../../cluster/storage/index.ts";
import { asLogIndex } from "../../lib/util/ids.ts";
import {
  buildPlan,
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
  return withStoppedServer(options, async (storageOptions, id) => {
    const own = (await readIntactData(files, directory, storageOptions.encryption?.keys))
      .configuration;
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
    const configuration = { servers: plan.after };
    await using _storage = await replaceStorage(storageOptions, (storage) =>
      recoverFromState({ storage, machine: state, clock, random, configuration }, snapshot),
    );
    await deletePeersFile(files, directory);
    return plan;
  });
}
