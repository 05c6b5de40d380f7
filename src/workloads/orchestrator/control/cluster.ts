import { createCa, crossSign } from "../../../lib/pki/index.ts";
import {
  CAPABILITY_DISPLAY_NAMES,
  type ClusterRow,
  ControlError,
  type ControlRequest,
  ENCRYPT_OVERLAYS_LABEL,
  encryptsAllOverlays,
  generateSwarmId,
  getAgentCa,
  isMultiHostNetwork,
  type NodeRole,
  type SwarmSpec,
} from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { isTaskTerminal, omitStoreMetadata } from "../plan/index.ts";
import {
  createBadRequestError,
  createOutOfSequenceError,
  createPreconditionError,
} from "./errors.ts";
import { checkSwarmSpec, listIgnoredSwarmSettings } from "./swarm-spec.ts";
import type { Transaction } from "./transaction.ts";

const UNLOCK_KEY_BYTES = 32;

const MAX_NAMED_NODES = 5;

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
  // A join token is the CA's public digest and a secret, so an old secret would outlive its CA.
  const getJoinSecret = (role: NodeRole, isRotated: boolean): string =>
    isRotated || rotatesCa ? generateSwarmId(random) : current.joinSecrets[role];
  tx.put("clusters", {
    ...omitStoreMetadata(rotatesCa ? await rotateCa(current, tx.now) : current),
    spec,
    joinSecrets: {
      worker: getJoinSecret("worker", rotate.workerToken),
      manager: getJoinSecret("manager", rotate.managerToken),
    },
    unlockKey: spec.EncryptionConfig.AutoLockManagers ? getUnlockKey() : "",
  });
}

export function setClusterRestrictedMode(
  tx: Transaction,
  { enabled }: ControlRequest<"Cluster.Restrict">,
): void {
  if (!enabled && tx.context.isSwarm === true)
    throw createBadRequestError(
      "A swarm is always restricted. To let others administer it, use ACL tokens or http_config.allow_admin_from on a manager",
    );
  const { restricted: _, ...cluster } = requireCluster(tx.view);
  tx.put("clusters", { ...omitStoreMetadata(cluster), ...(enabled && { restricted: true }) });
}

/**
 * Replaces what a removed manager knows: the join secrets at once, the CA as soon as no other
 * rotation is in progress, and the gossip key through `replaceExposedCredentials`.
 */
export async function revokeManagerCredentials(tx: Transaction): Promise<void> {
  const current = requireCluster(tx.view);
  const { random } = tx.context.platform;
  const isRotating = current.rotation !== undefined;
  tx.put("clusters", {
    ...omitStoreMetadata(isRotating ? current : await rotateCa(current, tx.now)),
    joinSecrets: { worker: generateSwarmId(random), manager: generateSwarmId(random) },
    exposed: { ca: isRotating, gossipKey: true },
  });
}

/**
 * Returns the cluster row with a new CA. The old CA cross-signs the new CA, so agents trust the new
 * CA even before they learn of the rotation.
 */
export async function rotateCa(cluster: ClusterRow, now: number): Promise<ClusterRow> {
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

/**
 * Rejects a spec that turns on the encryption of all overlay networks while a node that cannot
 * encrypt is on such a network and would be cut off.
 */
function checkOverlayEncryption({ view }: Transaction, spec: SwarmSpec): void {
  const value = spec.Labels[ENCRYPT_OVERLAYS_LABEL] ?? "false";
  if (value !== "true" && value !== "false")
    throw createBadRequestError(
      `invalid value "${value}" of label ${ENCRYPT_OVERLAYS_LABEL}: use true or false`,
    );
  if (!encryptsAllOverlays(spec) || encryptsAllOverlays(view.cluster?.spec)) return;
  const networks = [...view.networks.entries()].map(([, row]) => row).filter(isMultiHostNetwork);
  const networkIds = new Set(networks.map(({ id }) => id));
  const attached = new Set(
    networks.flatMap(({ containers = [] }) => containers.map(({ nodeId }) => nodeId)),
  );
  const usesOverlay = (nodeId: string): boolean =>
    attached.has(nodeId) ||
    view
      .tasksOfNode(nodeId)
      .some(
        (task) =>
          !isTaskTerminal(task) && task.networks.some(({ networkId }) => networkIds.has(networkId)),
      );
  const obstacles = [...view.nodes.entries()].flatMap(([id, node]) => {
    const reason = node.description?.MissingCapabilities?.["encrypted-overlay"]?.reason;
    const isAffected = reason !== undefined && node.status.state !== "down" && usesOverlay(id);
    return isAffected ? `${node.agentName} (${reason})` : [];
  });
  if (obstacles.length > 0)
    throw createPreconditionError(
      `${obstacles.length} of the nodes on overlay networks cannot use ${CAPABILITY_DISPLAY_NAMES["encrypted-overlay"]}: ${obstacles.slice(0, MAX_NAMED_NODES).join(", ")}`,
    );
}
