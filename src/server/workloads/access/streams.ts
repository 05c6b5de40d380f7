import type { Authorizer } from "../../../model/acl/index.ts";
import {
  getInstanceName,
  isReadOnlyAction,
  type StreamRequest,
} from "../../../model/workload/index.ts";
import { type AuthorizationContext, requirePermission } from "../../access/authorization.ts";
import type { StateStore } from "../../state/index.ts";
import { canAccessKubernetesResources } from "./resources.ts";

export function checkStreamAccess(
  { authorizer, state }: AuthorizationContext,
  { request }: { readonly request: StreamRequest },
): void {
  requirePermission(resolveStreamRule(state, request)(authorizer));
}

/**
 * Returns the rule that a token must satisfy for a stream. Logs and image details require read
 * access, and other streams require write access. The `operator` rule grants access to any task,
 * and a `kubernetes_namespace` rule to that namespace's pods. The orchestrator checks the `host`
 * rule separately.
 */
export function resolveStreamRule(
  state: StateStore,
  request: StreamRequest,
): (authorizer: Authorizer) => boolean {
  const access = isReadOnlyAction(request.action) ? "read" : "write";
  const { tasks, services } = state.workloads.view();
  const task = tasks.get(request.taskId);
  const namespace = task?.spec.Namespace ?? "";
  // Check that Kubernetes owns the task, because a Compose project can have the same name as a
  // Kubernetes namespace.
  const frontEnd = task && services.get(task.serviceId)?.spec.Owner?.FrontEnd;
  if (task === undefined || namespace === "" || frontEnd !== "kubernetes")
    return (authorizer) => authorizer.allowsGlobal("operator", access);
  const pod = { kind: "Pod", namespace, name: getInstanceName(task) ?? "" } as const;
  return (authorizer) => canAccessKubernetesResources(authorizer, pod, access);
}
