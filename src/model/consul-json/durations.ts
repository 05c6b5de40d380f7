import { parseDuration } from "../../lib/util/duration.ts";
import type { JsonObject } from "../../lib/util/json.ts";
import { mapValues } from "../../lib/util/objects.ts";

const DURATION_FIELDS = new Set([
  "Interval",
  "Timeout",
  "TTL",
  "DeregisterCriticalServiceAfter",
  "LastContactThreshold",
  "ServerStabilizationTime",
]);

/** Converts the durations of a check or of autopilot from text to the form that Consul stores. */
export function convertDurationsToNs(fields: JsonObject): JsonObject {
  return mapValues(fields, (value, name) =>
    DURATION_FIELDS.has(name) && typeof value === "string" ? parseDuration(value) : value,
  );
}
