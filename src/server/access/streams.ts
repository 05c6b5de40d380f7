import { getInstanceName, type StreamRequest } from "../../model/index.ts";
import { type AuthorizationContext, requirePermission } from "./gate.ts";
import { allowsResources } from "./resources.ts";

/**
 * Requires read access for logs and write access for other streams: `operator` for any task, or
 * `kubernetes_namespace` for a pod. The orchestrator checks the `host` rule.
 */
export function checkStreamAccess(
  { authorizer, state }: AuthorizationContext,
  { request }: { readonly request: StreamRequest },
): void {
  const access = request.action.kind === "logs" ? "read" : "write";
  const { tasks, services } = state.swarm.view();
  const task = tasks.get(request.taskId);
  const namespace = task?.spec.Namespace ?? "";
  // Check that Kubernetes owns the task, because a Compose project can have the same name as a
  // Kubernetes namespace.
  const frontEnd = task && services.get(task.serviceId)?.spec.Owner?.FrontEnd;
  if (task === undefined || namespace === "" || frontEnd !== "kubernetes")
    return requirePermission(authorizer.allowsGlobal("operator", access));
  const name = getInstanceName(task) ?? "";
  requirePermission(allowsResources(authorizer, { kind: "Pod", namespace, name }, access));
}
