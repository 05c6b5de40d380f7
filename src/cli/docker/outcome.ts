import type { JsonObject } from "../../lib/util/json.ts";
import type { EngineApi } from "./engine-api.ts";
import { at, objectIn, textIn } from "./json.ts";

/** How an update has ended before all tasks are what the service asks for. */
export interface UpdateEnd {
  readonly text: string;
  readonly code: number;
}

/** `undefined`: it goes on, or has ended well. The texts are Docker's; an update that waits after its canaries, as it was told to, is no failure. */
export async function updateEnd(api: EngineApi, service: JsonObject, { isRollback }: { readonly isRollback: boolean }): Promise<UpdateEnd | undefined> {
  const message = textIn(service, "UpdateStatus.Message");
  switch (textIn(service, "UpdateStatus.State")) {
    case "paused":
      if (await awaitsPromotion(api, service)) return { text: `update: ${message}\n    $ kvorum service promote ${textIn(service, "Spec.Name")}`, code: 0 };
      return { text: `service update paused: ${message}`, code: 1 };
    case "rollback_paused":
      return { text: `service rollback paused: ${message}`, code: 1 };
    case "rollback_completed":
      return isRollback ? undefined : { text: `service rolled back: ${message}`, code: 1 };
    default:
      return undefined;
  }
}

/** Docker's update status has no field for the cause of a pause, so `why` provides it. */
async function awaitsPromotion(api: EngineApi, service: JsonObject): Promise<boolean> {
  // Earlier versions stored only the message.
  if (textIn(service, "UpdateStatus.Message").includes(" as canaries: ")) return true;
  if (objectIn(service, "Spec.Labels")["kvorum.update.canary"] === undefined) return false;
  const explanation = await api.object("/swarm/why", { query: { name: textIn(service, "ID"), kind: "service" } });
  return at(explanation, "awaitsPromotion") === true;
}
