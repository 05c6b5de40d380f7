import {
  type ConfigObjectSchema,
  createConfigObjectSchema,
  createMapSettingKind,
  createObjectSettingKind,
} from "../schema/kinds.ts";
import { objectSetting, type SettingDefinition } from "./entry.ts";

const KEYS: ConfigObjectSchema = createConfigObjectSchema(
  { bool: "enabled" },
  {
    sink: createMapSettingKind(
      createObjectSettingKind(() =>
        createConfigObjectSchema({
          string: "name type format path delivery_guarantee rotate_duration",
          int: "rotate_bytes rotate_max_files",
        }),
      ),
    ),
  },
);

/** The `audit` block, which is parsed into `AuditSink` values. */
export const AUDIT_SETTINGS: readonly SettingDefinition[] = [
  objectSetting(
    "audit",
    "Configures the audit log, which records who changed what. Set `enabled`, and give each `sink` a `path` and rotation options.",
    { of: () => KEYS },
  ),
];
