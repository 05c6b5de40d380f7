import type { JsonObject } from "../../lib/util/json.ts";
import type { EngineApiClient } from "./engine-api.ts";
import { getObjectAtPath, getStringAtPath, getValueAtPath } from "./json.ts";

/** Result of an update that stopped before the service converged. */
export interface StoppedUpdateResult {
  readonly text: string;
  readonly code: number;
}

/**
 * Returns the result of a stopped update, or `undefined` if it is in progress or succeeded. The
 * messages match Docker's. An update that pauses after its canary tasks has not failed.
 */
export async function checkUpdateStopped(
  api: EngineApiClient,
  service: JsonObject,
  { isRollback }: { readonly isRollback: boolean },
): Promise<StoppedUpdateResult | undefined> {
  const message = getStringAtPath(service, "UpdateStatus.Message");
  switch (getStringAtPath(service, "UpdateStatus.State")) {
    case "paused":
      if (await awaitsPromotion(api, service))
        return {
          text: `update: ${message}\n    $ kvorum service promote ${getStringAtPath(service, "Spec.Name")}`,
          code: 0,
        };
      return { text: `service update paused: ${message}`, code: 1 };
    case "rollback_paused":
      return { text: `service rollback paused: ${message}`, code: 1 };
    case "rollback_completed":
      return isRollback ? undefined : { text: `service rolled back: ${message}`, code: 1 };
    default:
      return undefined;
  }
}

/**
 * Reports whether a paused update is waiting for its canary tasks to be promoted. Queries
 * `/swarm/why`, because Docker's update status has no field for the cause of a pause.
 */
async function awaitsPromotion(api: EngineApiClient, service: JsonObject): Promise<boolean> {
  // Earlier versions recorded the cause of the pause only in the status message.
  if (getStringAtPath(service, "UpdateStatus.Message").includes(" as canaries: ")) return true;
  if (getObjectAtPath(service, "Spec.Labels")["kvorum.update.canary"] === undefined) return false;
  const explanation = await api.object("/swarm/why", {
    query: { name: getStringAtPath(service, "ID"), kind: "service" },
  });
  return getValueAtPath(explanation, "awaitsPromotion") === true;
}
