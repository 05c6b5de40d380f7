import {
  CAPABILITY_DISPLAY_NAMES,
  ENCRYPT_OVERLAYS_LABEL,
  encryptsAllOverlays,
  ISOLATION_FEATURE_LEVEL,
  ISOLATION_LOG_VERSION,
  isMultiHostNetwork,
  type NodeRow,
  type SwarmSpec,
} from "../../model/workload/index.ts";
import { isTaskTerminal } from "../plan/index.ts";
import { createBadRequestError, createPreconditionError } from "./errors.ts";
import type { Transaction } from "./transaction.ts";

const MAX_NAMED_NODES = 5;

/**
 * Rejects a spec that turns on the encryption of all overlay networks while a server would ignore
 * the setting, or a node that cannot encrypt is on such a network and would be cut off.
 */
export function checkOverlayEncryption({ view, context }: Transaction, spec: SwarmSpec): void {
  const value = spec.Labels[ENCRYPT_OVERLAYS_LABEL] ?? "false";
  if (value !== "true" && value !== "false")
    throw createBadRequestError(
      `invalid value "${value}" of label ${ENCRYPT_OVERLAYS_LABEL}: use true or false`,
    );
  if (!encryptsAllOverlays(spec) || encryptsAllOverlays(view.cluster?.spec)) return;
  if (context.logVersion() < ISOLATION_LOG_VERSION)
    throw createPreconditionError("cannot encrypt all overlay networks: upgrade all servers first");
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
    const reason = explainMissingEncryption(node);
    const isAffected = reason !== undefined && node.status.state !== "down" && usesOverlay(id);
    return isAffected ? `${node.agentName} (${reason})` : [];
  });
  if (obstacles.length > 0)
    throw createPreconditionError(
      `${obstacles.length} of the nodes on overlay networks cannot use ${CAPABILITY_DISPLAY_NAMES["encrypted-overlay"]}: ${obstacles.slice(0, MAX_NAMED_NODES).join(", ")}`,
    );
}

function explainMissingEncryption({ description }: NodeRow): string | undefined {
  if ((description?.FeatureLevel ?? 0) < ISOLATION_FEATURE_LEVEL) return "upgrade its agent";
  return description?.MissingCapabilities?.["encrypted-overlay"]?.reason;
}
