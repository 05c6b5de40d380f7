// Maintenance is one critical check. A node's agent owns it, wherever it was started.
import type { LocalCheck, LocalService } from "../agent.ts";
import {
  isMaintenanceCheck,
  NODE_MAINTENANCE_ID,
  SERVICE_MAINTENANCE_PREFIX,
} from "../registration-ids.ts";

export const MAX_MAINTENANCE_REASON_LENGTH = 1_024;

/**
 * The output of a maintenance check that was started in the catalog, until the node's agent rewrites
 * it. The agent keeps such a check, whereas it deletes all others that it does not know.
 */
export const MAINTENANCE_REQUEST_OUTPUT = "In effect. The node's agent has not confirmed it yet.";

export function isMaintenanceRequest({ checkId, output }: LocalCheck): boolean {
  return output === MAINTENANCE_REQUEST_OUTPUT && isMaintenanceCheck(checkId);
}

export function getServiceMaintenanceId(serviceId: string): string {
  return `${SERVICE_MAINTENANCE_PREFIX}${serviceId}`;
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
    checkId: service === undefined ? NODE_MAINTENANCE_ID : getServiceMaintenanceId(service.id),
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
