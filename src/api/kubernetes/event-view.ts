import { getOwnEntry } from "../../lib/util/objects.ts";
import {
  getNestedField,
  getSchemaForKind,
  type UnstructuredObject,
} from "../../model/kubernetes/schema/index.ts";
import type { ResourceView } from "./views.ts";

const API_VERSION = "events.k8s.io/v1";
/** Maps the fields of a core event to their names in `events.k8s.io`. */
const NEW_NAMES = {
  involvedObject: "regarding",
  message: "note",
  reportingComponent: "reportingController",
  source: "deprecatedSource",
  count: "deprecatedCount",
  firstTimestamp: "deprecatedFirstTimestamp",
  lastTimestamp: "deprecatedLastTimestamp",
};
const CORE_NAMES = Object.fromEntries(
  Object.entries(NEW_NAMES).map(([core, name]) => [name, core]),
);

/** Presents a stored core event as `events.k8s.io/v1`. */
export const EVENT_VIEW: ResourceView = {
  apiVersion: API_VERSION,
  kind: "Event",
  type: getSchemaForKind(API_VERSION, "Event"),
  present(stored) {
    // This version requires a time in microseconds, which most core events lack.
    const time = stored["firstTimestamp"] ?? getNestedField(stored, "metadata.creationTimestamp");
    const eventTime = String(time).replace("Z", ".000000Z");
    return { eventTime, ...rename(stored, NEW_NAMES), apiVersion: API_VERSION };
  },
  store: (shown) => ({ ...rename(shown, CORE_NAMES), apiVersion: "v1" }),
};

function rename(object: UnstructuredObject, names: Record<string, string>): UnstructuredObject {
  return Object.fromEntries(
    Object.entries(object).map(([name, value]) => [getOwnEntry(names, name) ?? name, value]),
  );
}
