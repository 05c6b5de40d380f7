import { passBugs } from "../base/assert.ts";
import { messageOf } from "../base/errors.ts";
import type { RunningNode } from "../node/index.ts";
import { followTables } from "../orchestrator/index.ts";
import type { Logger } from "../platform/index.ts";
import type { DataEncryption } from "../storage/index.ts";

/** A manager encrypts its data with the unlock key of its cluster, as soon as that has one or another. */
export function followUnlockKey({ state }: RunningNode, encryption: DataEncryption, logger: Logger): Disposable {
  const heed = (): void => {
    const { cluster } = state.swarm.view();
    // The row's own index would go backwards when a restore brings back an older row.
    if (cluster !== undefined) reported(encryption.autolock(cluster.unlockKey, state.lastIndex), logger);
  };
  heed();
  return followTables(state, ["clusters"], heed);
}

/** Other agents have nothing that has to wait for an operator. */
export function endAutolock(encryption: DataEncryption, logger: Logger): void {
  if (!encryption.locked) reported(encryption.endAutolock(), logger);
}

function reported(change: Promise<void>, logger: Logger): void {
  change.catch((error: unknown) => {
    passBugs(error);
    logger.error("Cannot change the key of the data directory", { error: messageOf(error) });
  });
}
