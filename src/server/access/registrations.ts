import {
  type CatalogNode,
  type CatalogRegistration,
  parseMaintenanceCheckId,
} from "../../model/index.ts";
import { findMaintenance } from "../state/index.ts";
import { type AuthorizationContext, requirePermission } from "./authorization.ts";
import { mayWriteNode, mayWriteService } from "./catalog-names.ts";

/**
 * Authorizes a catalog registration. Node write access is not required if the node is unchanged, so
 * that a service's owner can register the service. Throws an error with code `permission-denied`.
 */
export function authorizeRegistration(
  requester: AuthorizationContext,
  { node, skipNodeUpdate, service, checks }: CatalogRegistration,
): void {
  const { state } = requester;
  const existing = state.catalog.findNode(node.node);
  const getServiceName = (id: string): string | undefined =>
    state.catalog.findInstance(node.node, id)?.service;
  if (existing === undefined || (!skipNodeUpdate && hasNodeChanged(existing, node)))
    requirePermission(mayWriteNode(requester, node.node, node.id));
  const requireServiceWrite = (name: string, id: string): void =>
    requirePermission(
      mayWriteService(requester, name) || canRegisterTask(requester, node.node, { id, name }),
    );
  if (service !== undefined) {
    requireServiceWrite(service.service, service.id);
    const before = getServiceName(service.id === "" ? service.service : service.id);
    if (before !== undefined) requireServiceWrite(before, service.id);
  }
  for (const { serviceId } of checks) {
    if (serviceId === "") requirePermission(mayWriteNode(requester, node.node));
    else if (serviceId !== service?.id)
      requireServiceWrite(getServiceName(serviceId) ?? serviceId, serviceId);
  }
  // Taking the ID of another service's or the node's check removes that check.
  for (const { checkId, name, serviceId } of checks) {
    const replaced = state.health.findCheck(node.node, checkId || name);
    if (replaced === undefined || replaced.serviceId === serviceId) continue;
    authorizeDeregistration(requester, { node: node.node, checkId: replaced.checkId });
  }
}

/**
 * Returns true if the instance is an orchestrator task of the named service on this node, and the
 * caller has write access to the node.
 */
function canRegisterTask(
  requester: AuthorizationContext,
  node: string,
  { id, name }: { readonly id: string; readonly name: string },
): boolean {
  const { tasks, nodes } = requester.state.workloads.view();
  const task = tasks.get(id);
  return (
    task?.serviceName === name &&
    nodes.get(task.nodeId)?.agentName === node &&
    mayWriteNode(requester, node)
  );
}

interface Deregistration {
  readonly node: string;
  readonly serviceId?: string;
  readonly checkId?: string;
}

/**
 * Authorizes a deregistration. Node write access permits removing anything from the node. Throws an
 * error with code `permission-denied`.
 */
export function authorizeDeregistration(
  requester: AuthorizationContext,
  { node, serviceId = "", checkId = "" }: Deregistration,
): void {
  const { state } = requester;
  if (mayWriteNode(requester, node)) return;
  const check = checkId === "" ? undefined : state.health.findCheck(node, checkId);
  const owner = serviceId || (check?.serviceId ?? parseMaintenanceCheckId(checkId) ?? "");
  // The maintenance of an absent instance still belongs to its service.
  const service =
    state.catalog.findInstance(node, owner)?.service ??
    findMaintenance(state.tables, { node, serviceId: owner })?.serviceName;
  requirePermission(service !== undefined && service !== "" && mayWriteService(requester, service));
}

function hasNodeChanged(existing: CatalogNode, requested: CatalogRegistration["node"]): boolean {
  const serialize = (node: CatalogRegistration["node"]): string =>
    JSON.stringify([
      node.id,
      node.node,
      node.address,
      Object.entries(node.taggedAddresses ?? {}).sort(),
      Object.entries(node.meta ?? {}).sort(),
    ]);
  return serialize(existing) !== serialize(requested);
}
