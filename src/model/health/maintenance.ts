// Maintenance is a stored decision, which the catalog shows as one critical check.
import type { LocalCheck, LocalService } from "../agent.ts";
import { NODE_MAINTENANCE_ID, SERVICE_MAINTENANCE_PREFIX } from "../registration-ids.ts";

export const MAX_MAINTENANCE_REASON_LENGTH = 1_024;

/**
 * The output of a maintenance check that the node's agent has not written itself. Only an agent of
 * the previous release reads it: that one deletes any other check that it does not know.
 */
export const MAINTENANCE_REQUEST_OUTPUT = "In effect. The node's agent has not confirmed it yet.";

/** The latest decision about the maintenance of a node or an instance. It outlasts their rows. */
export interface MaintenanceDecision {
  readonly node: string;
  /** The ID that the node last had, by which the decision follows a rename. It may be empty. */
  readonly nodeId: string;
  /** Empty for the whole node. */
  readonly serviceId: string;
  /** Empty for the whole node, and if the instance was absent at the start. */
  readonly serviceName: string;
  /** An ended decision is kept, so that it overrides an agent that has missed the end. */
  readonly isActive: boolean;
  readonly reason: string;
  /** When the operator made the request, in Unix milliseconds by the leader's clock. */
  readonly requestedAt: number;
  readonly index: number;
  /** Set if that request came through the node's own agent, which sends its requests in order. */
  readonly isByAgent?: boolean | undefined;
  /** False for an external node. */
  readonly hasAgent: boolean;
  /** Set while it is active and the catalog lacks its node or instance. Unix milliseconds. */
  readonly absentSince?: number | undefined;
  /** Set if only a restored backup has said so. The next restore replaces such a decision. */
  readonly isFromBackup?: boolean | undefined;
}

/** Tells the check of a maintenance from an ordinary check that has taken such an ID. */
export function isMaintenanceMode(
  check: Pick<LocalCheck, "checkId" | "serviceId" | "type" | "status">,
): boolean {
  const { checkId, serviceId, type, status } = check;
  return (
    type === "maintenance" && status === "critical" && checkId === getMaintenanceCheckId(serviceId)
  );
}

/** Returns the ID of the maintenance check of an instance, or of the node if the ID is empty. */
export function getMaintenanceCheckId(serviceId: string): string {
  return serviceId === "" ? NODE_MAINTENANCE_ID : `${SERVICE_MAINTENANCE_PREFIX}${serviceId}`;
}

/** The inverse of `getMaintenanceCheckId`. Returns `undefined` for the ID of another check. */
export function parseMaintenanceCheckId(checkId: string): string | undefined {
  if (checkId === NODE_MAINTENANCE_ID) return "";
  const isOfInstance = checkId.startsWith(SERVICE_MAINTENANCE_PREFIX);
  return (isOfInstance && checkId.slice(SERVICE_MAINTENANCE_PREFIX.length)) || undefined;
}

/**
 * Builds the critical check that puts the node or a service into maintenance. The IDs, names and
 * texts match Consul.
 */
export function buildMaintenanceCheck(
  node: string,
  reason: string,
  service: (Partial<LocalService> & { readonly id: string }) | undefined,
): LocalCheck {
  const what = service === undefined ? "node" : "service";
  return {
    node,
    checkId: getMaintenanceCheckId(service?.id ?? ""),
    name: service === undefined ? "Node Maintenance Mode" : "Service Maintenance Mode",
    status: "critical",
    notes:
      reason === ""
        ? `Maintenance mode is enabled for this ${what}, but no reason was provided. This is a default message.`
        : reason,
    output: "",
    serviceId: service?.id ?? "",
    serviceName: service?.service ?? "",
    serviceTags: service?.tags ?? [],
    type: "maintenance",
    definition: undefined,
  };
}
