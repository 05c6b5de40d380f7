import { getInstanceName, type StreamRequest } from "../../model/workload/index.ts";
import { type AuthorizationContext, requirePermission } from "./authorization.ts";
import { canAccessKubernetesResources } from "./resources.ts";

/**
 * Authorizes a stream. Logs require read access, and other streams require write access. The
 * `operator` rule grants access to any task, and a `kubernetes_namespace` rule to that namespace's
 * pods. The orchestrator checks the `host` rule separately.
 */
export function checkStreamAccess(
  { authorizer, state }: AuthorizationContext,
  { request }: { readonly request: StreamRequest },
): void {
  const access = request.action.kind === "logs" ? "read" : "write";
  const { tasks, services } = state.workloads.view();
  const task = tasks.get(request.taskId);
  const namespace = task?.spec.Namespace ?? "";
  // Check that Kubernetes owns the task, because a Compose project can have the same name as a
  // Kubernetes namespace.
  const frontEnd = task && services.get(task.serviceId)?.spec.Owner?.FrontEnd;
  if (task === undefined || namespace === "" || frontEnd !== "kubernetes")
    return requirePermission(authorizer.allowsGlobal("operator", access));
  const name = getInstanceName(task) ?? "";
  requirePermission(
    canAccessKubernetesResources(authorizer, { kind: "Pod", namespace, name }, access),
  );
}
