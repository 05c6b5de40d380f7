import { ACL_DATACENTER_SETTING, ACL_SETTINGS, ACL_TOKEN_SETTINGS } from "./acl.ts";
import { ACME_SETTINGS } from "./acme.ts";
import { ADDRESS_SETTINGS } from "./addresses.ts";
import { AUDIT_SETTINGS } from "./audit.ts";
import {
  AUTO_CONFIG_AUTHORIZATION_SETTINGS,
  AUTO_CONFIG_JWT_SETTINGS,
  AUTO_CONFIG_SETTINGS,
} from "./auto-config.ts";
import { BACKUP_SETTINGS } from "./backup.ts";
import { AUTOPILOT_SETTINGS, JOIN_SETTINGS, RAFT_SETTINGS } from "./cluster.ts";
import { DNS_SETTINGS, DNS_SOA_SETTINGS, RAW_DNS_SETTINGS } from "./dns.ts";
import type { SettingDefinition } from "./entry.ts";
import {
  COORDINATE_SETTINGS,
  GOSSIP_SETTINGS,
  LAN_TIMING_SETTINGS,
  RECONNECT_SETTINGS,
  WAN_TIMING_SETTINGS,
} from "./gossip.ts";
import { HTTP_SETTINGS, LIMIT_SETTINGS, UI_SETTINGS, UNIX_SOCKET_SETTINGS } from "./http.ts";
import { LOG_SETTINGS, RAW_LOG_SETTINGS, TELEMETRY_SETTINGS } from "./log.ts";
import { MIGRATION_SETTINGS } from "./migration.ts";
import {
  HTTP_CONNECTION_SETTINGS,
  IGNORED_NEWER_CONSUL_SETTINGS,
  NEWER_CONSUL_SETTINGS,
  REQUEST_LIMIT_SETTINGS,
} from "./newer-consul.ts";
import {
  AGENT_SETTINGS,
  ENGINE_SETTINGS,
  GENERAL_SETTINGS,
  NODE_SETTINGS,
  RAW_AGENT_SETTINGS,
  SERVICE_AND_CHECK_SETTINGS,
} from "./node.ts";
import { RAW_TLS_SETTINGS, TLS_SETTINGS } from "./tls.ts";
import { IGNORED_SETTINGS } from "./unused.ts";

const GROUPS: readonly { readonly [name: string]: SettingDefinition }[] = [
  GENERAL_SETTINGS,
  NEWER_CONSUL_SETTINGS,
  REQUEST_LIMIT_SETTINGS,
  HTTP_CONNECTION_SETTINGS,
  AGENT_SETTINGS,
  BACKUP_SETTINGS,
  MIGRATION_SETTINGS,
  ACME_SETTINGS,
  JOIN_SETTINGS,
  RAFT_SETTINGS,
  AUTOPILOT_SETTINGS,
  LAN_TIMING_SETTINGS,
  WAN_TIMING_SETTINGS,
  RECONNECT_SETTINGS,
  COORDINATE_SETTINGS,
  ACL_SETTINGS,
  ACL_TOKEN_SETTINGS,
  DNS_SETTINGS,
  DNS_SOA_SETTINGS,
  HTTP_SETTINGS,
  UNIX_SOCKET_SETTINGS,
  UI_SETTINGS,
  LIMIT_SETTINGS,
  LOG_SETTINGS,
  TELEMETRY_SETTINGS,
  TLS_SETTINGS,
  AUTO_CONFIG_SETTINGS,
  AUTO_CONFIG_AUTHORIZATION_SETTINGS,
  AUTO_CONFIG_JWT_SETTINGS,
];
const NAMED = [
  ...NODE_SETTINGS,
  ...RAW_AGENT_SETTINGS,
  ...RAW_DNS_SETTINGS,
  ...RAW_TLS_SETTINGS,
  ...RAW_LOG_SETTINGS,
  ...ADDRESS_SETTINGS,
  ...GOSSIP_SETTINGS,
  ...ENGINE_SETTINGS,
  ...AUDIT_SETTINGS,
  ...SERVICE_AND_CHECK_SETTINGS,
  ACL_DATACENTER_SETTING,
  ...GROUPS.flatMap((group) => Object.values(group)),
  ...IGNORED_SETTINGS,
  ...IGNORED_NEWER_CONSUL_SETTINGS,
];

/**
 * All settings: those of Consul 1.8.7 and later, and Kvorum's own. This table
 * drives parsing, defaults, flags, `validate`, startup warnings, reload, `agent/self` and
 * `docs/reference/configuration.md`.
 */
export const ALL_SETTINGS: readonly SettingDefinition[] = NAMED.flatMap((entry) =>
  entry.legacyKey === undefined ? [entry] : [entry, createLegacyEntry(entry, entry.legacyKey)],
);

function createLegacyEntry(
  { key, kind, type, effect, read, show }: SettingDefinition,
  legacyKey: string,
): SettingDefinition {
  return {
    key: legacyKey,
    description: `Legacy name for \`${key}\`.`,
    kind,
    type,
    read,
    show,
    ...(effect === undefined ? {} : { effect }),
  };
}
