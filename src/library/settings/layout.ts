import type { KvPair } from "../../api/client/index.ts";
import type { SettingsSchema, Validation } from "./schema.ts";

/** How a program's settings are stored in keys. */
export interface SettingsLayout {
  /** The prefix to mirror. */
  readonly prefix: string;
  /** The keys that ACLs must not hide, even before the first valid settings. */
  readonly requiredKeys: readonly string[];
  /** Selects the entries that affect the settings. */
  readonly includes: (entry: KvPair) => boolean;
  /** Validates the values of those entries, which are given by their full keys. */
  validate<T>(
    values: ReadonlyMap<string, Buffer>,
    schema: SettingsSchema<T>,
  ): Promise<Validation<T>>;
  /** Names the place of an issue for an error message. */
  locate(path: string): string;
}
