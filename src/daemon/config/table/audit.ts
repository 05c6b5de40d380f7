import { type KeySchema, keys, mapOf, object } from "../schema/kinds.ts";
import { definitions, type SettingEntry } from "./entry.ts";

const KEYS: KeySchema = keys(
  { bool: "enabled" },
  {
    sink: mapOf(
      object(() =>
        keys({
          string: "name type format path delivery_guarantee rotate_duration",
          int: "rotate_bytes rotate_max_files",
        }),
      ),
    ),
  },
);

/** The `audit` block, which is parsed into `AuditSink` values. */
export const AUDIT: readonly SettingEntry[] = [
  definitions(
    "audit",
    "Configures the audit log, which records who changed what. Set `enabled`, and give each `sink` a `path` and rotation options.",
    { of: () => KEYS },
  ),
];
