import { parseCidr } from "../../lib/util/subnet.ts";
import { readSingleAddress } from "./addresses.ts";
import { ConfigError, listErrors } from "./decode.ts";
import type { ListInterfaces } from "./interfaces.ts";
import { joinHostPort } from "./ip.ts";
import type { ConfigReader } from "./reader.ts";
import type { GossipSettings, PoolSettings, Ports } from "./runtime.ts";
import { readSettings, type SettingEntry, type SettingValues } from "./table/entry.ts";
import { COORDINATES, LAN_TIMING, RECONNECT, WAN_TIMING } from "./table/gossip.ts";

interface GossipAddresses {
  readonly bindAddr: string;
  readonly advertiseAddr: string;
  readonly advertiseAddrWan: string;
}

/** Consul's minimum for `reconnect_timeout` and `reconnect_timeout_wan`. */
const RECONNECT_MIN_MS = 8 * 3_600_000;

/**
 * Reads the gossip settings, including `gossip_lan`, `encrypt`, `ports.serf_lan` and
 * `reconnect_timeout`.
 */
export function gossipSettings(
  from: ConfigReader,
  {
    ports,
    places,
    interfaces,
    devMode,
    server,
  }: {
    ports: Ports;
    places: GossipAddresses;
    interfaces: ListInterfaces;
    devMode: boolean;
    server: boolean;
  },
): GossipSettings {
  const pool = (kind: "lan" | "wan", advertise: string): PoolSettings | undefined => {
    const port = kind === "lan" ? ports.serfLan : ports.serfWan;
    const bind = readSingleAddress(from, `serf_${kind}`, interfaces) ?? places.bindAddr;
    const networks = cidrs(from, `serf_${kind}_allowed_cidrs`);
    if (port < 0 || (kind === "wan" && !server)) return undefined;
    return {
      bind: joinHostPort(bind, port),
      advertise: joinHostPort(advertise, port),
      allowedNetworks: networks,
      reconnectTimeoutMs: reconnectTimeout(from, RECONNECT[kind]),
      timing: toTimingOverrides(readSettings(from, kind === "lan" ? LAN_TIMING : WAN_TIMING)),
    };
  };
  return {
    lan: pool("lan", places.advertiseAddr),
    wan: pool("wan", places.advertiseAddrWan),
    encrypt: from.string("encrypt"),
    verifyIncoming: from.bool("encrypt_verify_incoming", true),
    verifyOutgoing: from.bool("encrypt_verify_outgoing", true),
    keyringFile: !devMode && !from.bool("disable_keyring_file"),
    coordinates: { enabled: !from.bool("disable_coordinates"), ...readSettings(from, COORDINATES) },
  };
}

/** Drops values of 0 or less, so that the pool's default timing applies. */
function toTimingOverrides(configured: SettingValues<typeof LAN_TIMING>): PoolSettings["timing"] {
  return Object.fromEntries(
    Object.entries(configured).map(([name, value]) => [name, value > 0 ? value : undefined]),
  ) as unknown as PoolSettings["timing"];
}

function reconnectTimeout(from: ConfigReader, { key, read }: SettingEntry<number>): number {
  const ms = from.duration(key, 0);
  if (ms !== 0 && ms < RECONNECT_MIN_MS) from.errors.push(`${key} must be >= 8h`);
  return read(from);
}

function cidrs(from: ConfigReader, key: string): readonly string[] {
  const configured = from.strings(key);
  const invalid = configured.filter((cidr) => parseCidr(cidr) === undefined);
  if (invalid.length > 0)
    throw new ConfigError(`${key}: ${listErrors(invalid.map((cidr) => `invalid cidr: ${cidr}`))}`);
  return configured;
}
