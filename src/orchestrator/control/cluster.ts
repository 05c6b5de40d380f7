import { createCa, crossSign } from "../../lib/pki/index.ts";
import {
  type ClusterRow,
  ControlError,
  type ControlRequest,
  generateSwarmId,
  getAgentCa,
} from "../../model/workload/index.ts";
import type { WorkloadStateView } from "../../server/state/index.ts";
import { omitStoreMetadata } from "../plan/index.ts";
import { createOutOfSequenceError } from "./errors.ts";
import { checkOverlayEncryption } from "./overlay-encryption.ts";
import { checkSwarmSpec, listIgnoredSwarmSettings } from "./swarm-spec.ts";
import type { Transaction } from "./transaction.ts";

const UNLOCK_KEY_BYTES = 32;

export function requireCluster({ cluster }: WorkloadStateView): ClusterRow {
  if (cluster === undefined)
    throw new ControlError(
      "initializing",
      "The swarm is still initializing. Try again in a moment.",
    );
  return cluster;
}

export async function updateCluster(
  tx: Transaction,
  { version, spec, rotate, unlockKey }: ControlRequest<"Cluster.Update">,
): Promise<void> {
  const current = requireCluster(tx.view);
  checkSwarmSpec(spec);
  if (version !== current.modifyIndex) throw createOutOfSequenceError();
  checkOverlayEncryption(tx, spec);
  // Log the warnings, because the response to `swarm init` cannot include them.
  for (const warning of listIgnoredSwarmSettings(spec)) tx.context.logger.warn(warning);
  const { random } = tx.context.platform;
  const rotatesCa = (spec.CAConfig.ForceRotate ?? 0) > (current.spec.CAConfig.ForceRotate ?? 0);
  const keepsKey = current.spec.EncryptionConfig.AutoLockManagers && !rotate.unlockKey;
  const getUnlockKey = (): string =>
    keepsKey
      ? current.unlockKey
      : (unlockKey ?? Buffer.from(random.bytes(UNLOCK_KEY_BYTES)).toString("base64"));
  tx.put("clusters", {
    ...omitStoreMetadata(rotatesCa ? await rotateCa(current, tx.now) : current),
    spec,
    joinSecrets: {
      worker: rotate.workerToken ? generateSwarmId(random) : current.joinSecrets.worker,
      manager: rotate.managerToken ? generateSwarmId(random) : current.joinSecrets.manager,
    },
    unlockKey: spec.EncryptionConfig.AutoLockManagers ? getUnlockKey() : "",
  });
}

export function setClusterRestrictedMode(
  tx: Transaction,
  { enabled }: ControlRequest<"Cluster.Restrict">,
): void {
  const { restricted: _, ...cluster } = requireCluster(tx.view);
  tx.put("clusters", { ...omitStoreMetadata(cluster), ...(enabled && { restricted: true }) });
}

/**
 * Returns the cluster row with a new CA. The old CA cross-signs the new CA, so agents trust the new
 * CA even before they learn of the rotation.
 */
async function rotateCa(cluster: ClusterRow, now: number): Promise<ClusterRow> {
  if (cluster.rotation !== undefined)
    throw new ControlError(
      "rotation-in-progress",
      "A CA rotation is in progress: wait until all nodes are back, or remove the lost nodes",
    );
  const before = getAgentCa(cluster);
  // TLS looks up CAs by subject name, so each CA needs a distinct name.
  const ca = await createCa(`swarm-ca ${now}`, now);
  const { agentAuthority: _, ...fields } = cluster;
  return {
    ...fields,
    authority: ca,
    rotation: { former: before.certificate, crossSigned: await crossSign(before, ca) },
  };
}
