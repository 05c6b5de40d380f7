// The history of a key outlives the task that wrote it. The leader therefore records the writer as
// `task:TASK_ID@SERVICE_ID`, from which a read of the history finds the service's name.
import type { Authorizer } from "../../model/acl/index.ts";
import { getTokenTaskId, isTaskToken } from "../../model/key-access/index.ts";
import type { StateStore } from "../state/index.ts";

/** Returns the text that follows the accessor ID of a task's token, or "" for any other token. */
export function buildServiceLabel({ workloads }: StateStore, token: string): string {
  const task = isTaskToken(token) ? workloads.view().tasks.get(getTokenTaskId(token)) : undefined;
  return task === undefined ? "" : `@${task.serviceId}`;
}

/** Returns a service's name, or `undefined` if it was removed or the caller may not see it. */
export function findVisibleServiceName(
  { workloads }: StateStore,
  authorizer: Authorizer,
  serviceId: string,
): string | undefined {
  const name = workloads.view().services.get(serviceId)?.spec.Name;
  if (name === undefined) return undefined;
  const isVisible =
    authorizer.allowsGlobal("operator", "read") || authorizer.allows("service", name, "read");
  return isVisible ? name : undefined;
}
