import { deriveUid } from "../../../../lib/platform/index.ts";
import { KvorumError } from "../../../../lib/util/errors.ts";
import { getResource, type MethodRequest, type MethodResponse } from "../../../../model/index.ts";
import {
  getInstanceName,
  isEndedState,
  listTokenFiles,
  type TaskRow,
  type TokenFile,
} from "../../../../model/workload/index.ts";
import type { ServerContext } from "../../../context.ts";
import type { WorkloadStateView } from "../../../state/index.ts";
import { generateUuid } from "../../../uuid.ts";
import { getSigningKey, issueToken, type ObjectIdentity } from "../../service-accounts/index.ts";

/**
 * Issues the tokens that a task's volumes declare. Throws an error with code `not-found` unless the
 * task is a pod that runs on the calling node.
 */
export function issueTaskTokens(
  { state, platform }: ServerContext,
  { nodeId, taskId }: MethodRequest<"Kubernetes.TaskTokens">,
): MethodResponse<"Kubernetes.TaskTokens"> {
  const view = state.workloads.view();
  const task = view.tasks.get(taskId);
  const pod = task?.nodeId === nodeId ? findPodOfTask(view, task) : undefined;
  const secret = view.cluster?.kubernetes?.accountKey;
  if (task === undefined || pod === undefined || secret === undefined)
    throw new KvorumError("not-found", `Task ${taskId} is not a running pod of node ${nodeId}`);
  const { Namespace: namespace } = task.spec;
  const nodeName = getResource(view.resources, "Pod", namespace, pod.name)?.object.spec.nodeName;
  const node = getResource(view.resources, "Node", "", nodeName ?? "")?.object.metadata;
  const issue = ({ Account, Audience, LifetimeSeconds, UnlessDisabled }: TokenFile): string => {
    const account = getResource(view.resources, "ServiceAccount", namespace, Account)?.object;
    if (account === undefined || (UnlessDisabled && account.automountServiceAccountToken === false))
      return "";
    return issueToken(getSigningKey(secret), account, {
      id: generateUuid(platform.random),
      audiences: Audience === undefined ? [] : [Audience],
      now: platform.clock.wall(),
      lifetimeSeconds: LifetimeSeconds,
      taskId,
      pod,
      ...(node && { node: { name: node.name, uid: node.uid } }),
    });
  };
  return { tokens: listTokenFiles(task.spec).map(issue) };
}

/** Returns the pod of a task that has not ended, even if its object is not written yet. */
function findPodOfTask(view: WorkloadStateView, task: TaskRow): ObjectIdentity | undefined {
  const name = getInstanceName(task);
  const owner = view.services.get(task.serviceId)?.spec.Owner;
  if (name === undefined || isEndedState(task.status.state) || owner?.FrontEnd !== "kubernetes")
    return undefined;
  if (task.spec.Instance?.Suffix !== "none") return { name, uid: deriveUid(task.id) };
  // A standalone pod exists before its task, and keeps the UID that it was created with.
  return { name, uid: owner.Uid ?? "" };
}
