import type { USAGE_METHODS } from "../../../model/index.ts";
import {
  type AuthorizationContext,
  type MethodAclChecks,
  requirePermission,
} from "../../access/authorization.ts";
import { mayWriteNode } from "../../access/catalog-names.ts";
import { canReadNode, filterVisibleRows } from "../../access/visible.ts";
import { findService } from "../usage/latest.ts";

function canReadNodeUsage(requester: AuthorizationContext, node: string): boolean {
  return requester.authorizer.allowsGlobal("operator", "read") || canReadNode(requester, node);
}

/**
 * Reports whether the token may read a workload, through either the `operator` rule or a rule for
 * the workload's Kubernetes namespace.
 */
function canReadWorkload({ authorizer, state }: AuthorizationContext, serviceId: string): boolean {
  if (authorizer.allowsGlobal("operator", "read")) return true;
  const { Owner, Namespace = "" } = state.workloads.view().services.get(serviceId)?.spec ?? {};
  // Check the owner, because a Compose project can have the same name as a Kubernetes namespace.
  const isPod = Owner?.FrontEnd === "kubernetes" && Namespace !== "";
  return isPod && authorizer.allows("kubernetes_namespace", Namespace, "read");
}

function canReadServiceUsage(
  requester: AuthorizationContext,
  { id, name }: { readonly id: string; readonly name: string },
): boolean {
  return canReadWorkload(requester, id) || requester.authorizer.allows("service", name, "read");
}

/** Clears a task's `node` field unless the token may read that node or the task's workload. */
function redactNode<T extends { readonly node: string }>(
  requester: AuthorizationContext,
  serviceId: string,
  task: T,
): T {
  const isVisible = canReadWorkload(requester, serviceId) || canReadNode(requester, task.node);
  return isVisible ? task : { ...task, node: "" };
}

function checkServiceRead(requester: AuthorizationContext, idOrName: string): void {
  const row = findService(requester.state.workloads.view(), idOrName);
  const service = { id: row?.id ?? "", name: row?.spec.Name ?? idOrName };
  requirePermission(canReadServiceUsage(requester, service));
}

function checkNodeRead(requester: AuthorizationContext, idOrName: string): void {
  const name = requester.state.workloads.view().nodes.get(idOrName)?.agentName ?? idOrName;
  requirePermission(canReadNodeUsage(requester, name));
}

const nodeWrite = {
  authorize: (requester: AuthorizationContext, { node }: { readonly node: string }): void =>
    requirePermission(mayWriteNode(requester, node)),
};

export const USAGE_ACL_CHECKS: { readonly [M in keyof typeof USAGE_METHODS]: MethodAclChecks<M> } =
  {
    "Usage.Report": nodeWrite,
    "Usage.Backfill": nodeWrite,
    "Usage.Describe": nodeWrite,
    "Usage.Nodes": {
      filter: (requester, nodes) =>
        filterVisibleRows(nodes, ({ name }) => canReadNodeUsage(requester, name)),
    },
    "Usage.Services": {
      filter: (requester, services) =>
        filterVisibleRows(services, (service) => canReadServiceUsage(requester, service)),
    },
    "Usage.Tasks": {
      authorize: (requester, { service, node }) => {
        if (service !== "") checkServiceRead(requester, service);
        if (node !== "") checkNodeRead(requester, node);
      },
      filter: (requester, tasks) =>
        tasks
          .filter((task) =>
            canReadServiceUsage(requester, { id: task.serviceId, name: task.service }),
          )
          .map((task) => redactNode(requester, task.serviceId, task)),
    },
    "Usage.NodeHistory": { authorize: (requester, { node }) => checkNodeRead(requester, node) },
    "Usage.ServiceHistory": {
      authorize: (requester, { service }) => checkServiceRead(requester, service),
      filter: (requester, history) =>
        history && {
          ...history,
          tasks: history.tasks.map((task) => redactNode(requester, history.id, task)),
        },
    },
  };
