import { recognizeExplanation } from "../../model/index.ts";
import { type EngineService, getServiceOptions } from "../../model/workload/index.ts";
import type { EngineApiClient } from "./engine-api.ts";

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
  service: EngineService,
  { isRollback }: { readonly isRollback: boolean },
): Promise<StoppedUpdateResult | undefined> {
  const message = service.UpdateStatus?.Message ?? "";
  switch (service.UpdateStatus?.State) {
    case "paused":
      if (await awaitsPromotion(api, service))
        return {
          text: `update: ${message}\n    $ kvorum service promote ${service.Spec.Name}`,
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
async function awaitsPromotion(api: EngineApiClient, service: EngineService): Promise<boolean> {
  // Earlier versions recorded the cause of the pause only in the status message.
  if (recognizeExplanation(service.UpdateStatus?.Message ?? "").Code === "canaries") return true;
  if (getServiceOptions(service.Spec.Labels ?? {}).canaries === undefined) return false;
  const explanation = await api.get("/swarm/why", {
    query: { name: service.ID, kind: "service" },
  });
  return explanation.awaitsPromotion === true;
}
