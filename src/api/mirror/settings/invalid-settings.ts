import { KvorumError } from "../../../lib/util/errors.ts";

/** Creates the error for stored settings that cannot be used. The reason must quote no value. */
export function createSettingsError(reason: string, cause?: unknown): KvorumError {
  return new KvorumError("config", `Invalid settings: ${reason}`, { cause });
}
