import type { ChangeEvent } from "../api/client/index.ts";
import type { ServiceHealth } from "./apis/types.ts";

/** A change to an instance, which its node's name and its ID identify in any letter case. */
export type ServiceChange =
  | { readonly Op: "set"; readonly Entry: ServiceHealth }
  | { readonly Op: "delete"; readonly Node: string; readonly ServiceID: string };
export type ServiceEvent = ChangeEvent<ServiceHealth, ServiceChange>;

/** Types the event without validating it, like the other responses of the catalog. */
export function decodeServiceEvent(event: ChangeEvent<unknown, unknown>): ServiceEvent {
  return event as ServiceEvent;
}
