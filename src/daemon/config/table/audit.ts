import { createKeySchema, type KeySchema, mapKind, objectKind } from "../schema/kinds.ts";
import { objectSetting, type SettingEntry } from "./entry.ts";

const KEYS: KeySchema = createKeySchema(
  { bool: "enabled" },
  {
    sink: mapKind(
      objectKind(() =>
        createKeySchema({
          string: "name type format path delivery_guarantee rotate_duration",
          int: "rotate_bytes rotate_max_files",
        }),
      ),
    ),
  },
);

/** The `audit` block, which is parsed into `AuditSink` values. */
export const AUDIT_SETTINGS: readonly SettingEntry[] = [
  objectSetting(
    "audit",
    "Configures the audit log, which records who changed what. Set `enabled`, and give each `sink` a `path` and rotation options.",
    { of: () => KEYS },
  ),
];
