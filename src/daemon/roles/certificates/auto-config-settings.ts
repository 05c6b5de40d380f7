import type { SettingsTree } from "../../config/index.ts";

interface AllowedSettings {
  readonly [name: string]: true | AllowedSettings;
}

/**
 * The settings that a server may choose for a client. Any other could make the client run a program,
 * as a script check or a watch does, or open it to more callers.
 */
const ALLOWED_SETTINGS: AllowedSettings = {
  datacenter: true,
  primary_datacenter: true,
  node_id: true,
  node_name: true,
  retry_join: true,
  encrypt: true,
  encrypt_verify_incoming: true,
  encrypt_verify_outgoing: true,
  auto_encrypt: { tls: true },
  verify_outgoing: true,
  verify_server_hostname: true,
  tls_min_version: true,
  acl: {
    enabled: true,
    default_policy: true,
    down_policy: true,
    token_ttl: true,
    enable_key_list_policy: true,
    enable_host_policy: true,
    tokens: { agent: true },
  },
};

/** Returns the part of a server's `auto_config` response that the client applies. */
export function selectAllowedSettings(
  settings: SettingsTree,
  allowed: AllowedSettings = ALLOWED_SETTINGS,
): SettingsTree {
  const selected = Object.entries(allowed).flatMap(([name, rule]) => {
    const value = settings[name];
    if (value === undefined || value === null) return [];
    return [[name, rule === true ? value : selectAllowedSettings(value as SettingsTree, rule)]];
  });
  return Object.fromEntries(selected);
}
