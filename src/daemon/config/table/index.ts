import { ACCESS, ACL_DATACENTER, TOKENS } from "./access.ts";
import { ADDRESSES } from "./addresses.ts";
import { AUDIT } from "./audit.ts";
import { AUTHORIZATION, AUTO_CONFIG, JWT_METHOD } from "./auto-config.ts";
import { AUTOPILOT, JOIN, RAFT } from "./cluster.ts";
import { DNS, DNS_OTHERS, SOA } from "./dns.ts";
import type { SettingEntry } from "./entry.ts";
import { COORDINATES, GOSSIP, LAN_TIMING, RECONNECT, WAN_TIMING } from "./gossip.ts";
import { HTTP, LIMITS, UI, UNIX_SOCKETS } from "./http.ts";
import { LOG, LOG_OTHERS, TELEMETRY } from "./log.ts";
import { AGENT, AGENT_OTHERS, DEFINITIONS, ENGINE, GENERAL, NODE } from "./node.ts";
import { TLS, TLS_OTHERS } from "./tls.ts";
import { UNUSED } from "./unused.ts";

const GROUPS: readonly { readonly [name: string]: SettingEntry }[] = [
  GENERAL,
  AGENT,
  JOIN,
  RAFT,
  AUTOPILOT,
  LAN_TIMING,
  WAN_TIMING,
  RECONNECT,
  COORDINATES,
  ACCESS,
  TOKENS,
  DNS,
  SOA,
  HTTP,
  UNIX_SOCKETS,
  UI,
  LIMITS,
  LOG,
  TELEMETRY,
  TLS,
  AUTO_CONFIG,
  AUTHORIZATION,
  JWT_METHOD,
];
const NAMED = [
  ...NODE,
  ...AGENT_OTHERS,
  ...DNS_OTHERS,
  ...TLS_OTHERS,
  ...LOG_OTHERS,
  ...ADDRESSES,
  ...GOSSIP,
  ...ENGINE,
  ...AUDIT,
  ...DEFINITIONS,
  ACL_DATACENTER,
  ...GROUPS.flatMap((group) => Object.values(group)),
  ...UNUSED,
];

/**
 * All settings: those of Consul 1.8.7, each verified against it, and Kvorum's own. This table
 * drives parsing, defaults, flags, `validate`, startup warnings, reload, `agent/self` and
 * `docs/configuration.md`.
 */
export const SETTINGS: readonly SettingEntry[] = NAMED.flatMap((entry) =>
  entry.formerly === undefined ? [entry] : [entry, createLegacyEntry(entry, entry.formerly)],
);

function createLegacyEntry(
  { key, kind, type, effect, read, show }: SettingEntry,
  formerly: string,
): SettingEntry {
  return {
    key: formerly,
    about: `Legacy name for \`${key}\`.`,
    kind,
    type,
    read,
    show,
    ...(effect === undefined ? {} : { effect }),
  };
}
