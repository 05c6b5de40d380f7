import { type Keys, keys, mapOf, object } from "../schema/kinds.ts";
import { definitions, type SettingEntry } from "./entry.ts";

const KEYS: Keys = keys(
  { bool: "enabled" },
  { sink: mapOf(object(() => keys({ string: "name type format path delivery_guarantee rotate_duration", int: "rotate_bytes rotate_max_files" }))) },
);

/** Becomes `AuditSettings`. */
export const AUDIT: readonly SettingEntry[] = [
  definitions("audit", "Writes down who changed what: `enabled`, and for each `sink` a `path` and when to begin a new file.", { of: () => KEYS }),
];
