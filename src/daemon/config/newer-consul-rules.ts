import type { ConfigReader } from "./reader.ts";
import { readSettings } from "./table/entry.ts";
import { NEWER_CONSUL_SETTINGS, REQUEST_LIMIT_SETTINGS } from "./table/newer-consul.ts";

const MIN_REJOIN_AGE_MS = 6 * 3_600_000;

/** Validates the settings that Consul added after 1.8.7, and records errors in `reader`. */
export function validateNewerConsulSettings(reader: ConfigReader): void {
  const requireOneOf = (key: string, allowed: readonly string[], reason: string): void => {
    const value = reader.string(key);
    if (value !== "" && !allowed.includes(value))
      reader.errors.push(`${key} cannot be ${JSON.stringify(value)}: ${reason}`);
  };
  requireOneOf("partition", ["default"], "admin partitions are a Consul Enterprise feature");
  requireOneOf(
    "default_intention_policy",
    ["allow"],
    "Kvorum has no service mesh and would not enforce it",
  );
  requireOneOf(
    "dns_config.recursor_strategy",
    ["sequential", "random"],
    "use sequential or random",
  );
  requireOneOf(
    REQUEST_LIMIT_SETTINGS.mode.key,
    ["disabled", "permissive", "enforcing"],
    "use disabled, permissive or enforcing",
  );
  const general = readSettings(reader, NEWER_CONSUL_SETTINGS);
  if (general.advertiseReconnectTimeoutMs > 0 && reader.bool("server"))
    reader.errors.push("advertise_reconnect_timeout can only be used on a client");
  if (general.serverRejoinAgeMaxMs > 0 && general.serverRejoinAgeMaxMs < MIN_REJOIN_AGE_MS)
    reader.errors.push("server_rejoin_age_max must be at least 6h");
}
