import { stringify } from "yaml";
import { formatDuration } from "../../../lib/util/duration.ts";
import { type ComposeDocument, IGNORED_SERVICE_KEYS } from "./schema.ts";

const DURATIONS = new Set([
  "interval",
  "timeout",
  "start_period",
  "stop_grace_period",
  "delay",
  "monitor",
  "window",
]);
const OMITTED_KEYS = new Set<string>([...IGNORED_SERVICE_KEYS, "depends_on"]);

/**
 * Serializes a stack as one Compose file, with files merged, variables interpolated and short
 * syntax expanded.
 */
export function formatComposeFile({ services = {}, ...others }: ComposeDocument): string {
  const shown = Object.entries(services).map(([name, service]) => [
    name,
    Object.fromEntries(Object.entries(service).filter(([key]) => !OMITTED_KEYS.has(key))),
  ]);
  return stringify({ ...others, services: Object.fromEntries(shown) }, toComposeSyntax, {
    aliasDuplicateObjects: false,
    sortMapEntries: true,
  });
}

function toComposeSyntax(key: unknown, value: unknown): unknown {
  if (typeof value === "string") return value.replaceAll("$", "$$$$");
  return typeof value === "number" && DURATIONS.has(String(key))
    ? formatDuration(BigInt(value))
    : value;
}
