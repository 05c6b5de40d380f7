import { stringify } from "yaml";
import { formatDuration } from "../../../lib/util/duration.ts";
import { type Compose, WITHOUT_EFFECT } from "./schema.ts";

const DURATIONS = new Set(["interval", "timeout", "start_period", "stop_grace_period", "delay", "monitor", "window"]);
const LEFT_OUT = new Set<string>([...WITHOUT_EFFECT, "depends_on"]);

/** A compose file that says the same: files are merged, variables filled in, short forms written out. */
export function composeText({ services = {}, ...others }: Compose): string {
  const shown = Object.entries(services).map(([name, service]) => [name, Object.fromEntries(Object.entries(service).filter(([key]) => !LEFT_OUT.has(key)))]);
  return stringify({ ...others, services: Object.fromEntries(shown) }, asWritten, { aliasDuplicateObjects: false, sortMapEntries: true });
}

function asWritten(key: unknown, value: unknown): unknown {
  if (typeof value === "string") return value.replaceAll("$", "$$$$");
  return typeof value === "number" && DURATIONS.has(String(key)) ? formatDuration(BigInt(value)) : value;
}
