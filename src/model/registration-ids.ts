// The IDs that agents give to services and checks. They match Consul's.
import type { CheckDefinition, ServiceDefinition } from "./agent.ts";

export const NODE_MAINTENANCE_ID = "_node_maintenance";
/** Followed by the service's ID. */
export const SERVICE_MAINTENANCE_PREFIX = "_service_maintenance:";

/** A sidecar that defines no checks gets two with default IDs. */
const DEFAULT_SIDECAR_CHECKS = [{ id: "" }, { id: "" }];

export interface RegisteredIds {
  readonly serviceIds: readonly string[];
  readonly checkIds: readonly string[];
}

export function isMaintenanceCheck(checkId: string): boolean {
  return checkId === NODE_MAINTENANCE_ID || checkId.startsWith(SERVICE_MAINTENANCE_PREFIX);
}

export function getSidecarServiceId(serviceId: string): string {
  return `${serviceId}-sidecar-proxy`;
}

/**
 * Returns the IDs of a service's checks. The default ID is `service:ID`, followed by the check's
 * position if the service has several checks.
 */
export function resolveCheckIds(
  serviceId: string,
  checks: readonly Pick<CheckDefinition, "id">[],
): readonly string[] {
  return checks.map(
    ({ id }, at) => id || `service:${serviceId}${checks.length > 1 ? `:${at + 1}` : ""}`,
  );
}

/** Returns the IDs of the services and checks that a registration adds or replaces. */
export function listRegisteredIds({ id, name, checks, connect }: ServiceDefinition): RegisteredIds {
  const serviceId = id || name;
  const checkIds = resolveCheckIds(serviceId, checks);
  if (connect?.sidecar === undefined) return { serviceIds: [serviceId], checkIds };
  const sidecarId = getSidecarServiceId(serviceId);
  const given = connect.sidecar.checks;
  const sidecarChecks = given.length > 0 ? given : DEFAULT_SIDECAR_CHECKS;
  return {
    serviceIds: [serviceId, sidecarId],
    checkIds: [...checkIds, ...resolveCheckIds(sidecarId, sidecarChecks)],
  };
}
