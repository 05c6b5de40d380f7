import { BadRequestError, KvorumError } from "../../../lib/util/errors.ts";
import { MAX_PORT } from "../../../model/index.ts";
import {
  getInstanceName,
  isReadOnlyAction,
  type StreamRequest,
  type TaskRow,
} from "../../../model/workload/index.ts";
import type { OrchestratorCall } from "../../../server/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { hasTaskHostAccess } from "../control/host-privileges.ts";

/** Maximum size of a request as JSON. Linux limits a single argument to 128 KiB. */
const MAX_STREAM_REQUEST_LENGTH = 256 * 1024;

/**
 * Checks that the token has the privileges of the task that a stream enters. Returns the task's
 * node, and a function that throws once the token no longer allows the stream.
 */
export function authorizeStream(
  view: WorkloadStateView,
  request: StreamRequest,
  access: OrchestratorCall["access"],
  token: string,
): { readonly nodeId: string; checkAccess(): void } {
  const checkStream = access.createStreamCheck(token, request);
  const checkHost = (): void => access.checkHostTask(token);
  const { nodeId, needsHostAccess } = resolveStreamTarget(view, request, checkHost);
  const keys = view.tasks.get(request.taskId)?.spec.KeyAccess;
  const checkKeys = (): void => {
    if (keys !== undefined && !isReadOnlyAction(request.action)) access.checkPrivilege(token, keys);
  };
  checkKeys();
  return {
    nodeId,
    checkAccess() {
      checkStream();
      checkKeys();
      if (needsHostAccess) checkHost();
    },
  };
}

/**
 * Validates a request and returns its node. Calls `checkHost` if the stream would give access to a
 * task with host privileges.
 */
export function resolveStreamTarget(
  view: WorkloadStateView,
  request: StreamRequest,
  checkHost: () => void,
): { readonly nodeId: string; readonly needsHostAccess: boolean } {
  validateRequest(request);
  const { taskId, instance, action } = request;
  const task = view.tasks.get(taskId);
  if (task === undefined || (instance !== undefined && !isInstance(task, instance)))
    throw new KvorumError("not-found", `Task ${taskId} not found`);
  const needsHostAccess = !isReadOnlyAction(action) && hasTaskHostAccess(view, task);
  if (needsHostAccess) checkHost();
  const node = view.nodes.get(task.nodeId);
  if (task.nodeId === "") throw new BadRequestError(`Task ${taskId} is not assigned to a node`);
  if (node === undefined) throw new BadRequestError(`Task ${taskId} is on a node that was removed`);
  if (node.status.state === "down")
    throw new KvorumError("conflict", `Task ${taskId} is on node ${node.agentName}, which is down`);
  return { nodeId: task.nodeId, needsHostAccess };
}

function validateRequest(request: StreamRequest): void {
  const { action } = request;
  if (JSON.stringify(request).length > MAX_STREAM_REQUEST_LENGTH)
    throw new KvorumError("too-large", `The command exceeds ${MAX_STREAM_REQUEST_LENGTH} bytes`);
  if ("command" in action && action.command.length === 0)
    throw new BadRequestError("No command specified");
  if ("port" in action && (action.port < 1 || action.port > MAX_PORT))
    throw new BadRequestError(`Invalid port ${action.port}: must be between 1 and ${MAX_PORT}`);
}

function isInstance(task: TaskRow, instance: NonNullable<StreamRequest["instance"]>): boolean {
  return task.spec.Namespace === instance.namespace && getInstanceName(task) === instance.name;
}
