import { parseCidr } from "../../lib/util/net/subnet.ts";
import { formatErrorList } from "../../model/index.ts";
import { readSingleAddress } from "./addresses.ts";
import { ConfigError } from "./decode.ts";
import type { NetInterface, NetworkInterfaceLister } from "./interfaces.ts";
import { joinHostPort } from "./ip.ts";
import type { ConfigReader } from "./reader.ts";
import type { GossipPoolSettings, GossipSettings, PortSettings } from "./runtime.ts";
import { readSettings, type SettingDefinition, type SettingValues } from "./table/entry.ts";
import {
  COORDINATE_SETTINGS,
  LAN_TIMING_SETTINGS,
  RECONNECT_SETTINGS,
  WAN_TIMING_SETTINGS,
} from "./table/gossip.ts";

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
export function readGossipSettings(
  reader: ConfigReader,
  {
    ports,
    addresses,
    interfaces,
    devMode,
    server,
  }: {
    ports: PortSettings;
    addresses: GossipAddresses;
    interfaces: NetworkInterfaceLister;
    devMode: boolean;
    server: boolean;
  },
): GossipSettings {
  const pool = (kind: "lan" | "wan", advertise: string): GossipPoolSettings | undefined => {
    const port = kind === "lan" ? ports.serfLan : ports.serfWan;
    const bind = readSingleAddress(reader, `serf_${kind}`, interfaces) ?? addresses.bindAddr;
    if (port < 0 || (kind === "wan" && !server)) return undefined;
    return {
      bind: joinHostPort(bind, port),
      advertise: joinHostPort(advertise, port),
      reconnectTimeoutMs: reconnectTimeout(reader, RECONNECT_SETTINGS[kind]),
      timing: toTimingOverrides(
        readSettings(reader, kind === "lan" ? LAN_TIMING_SETTINGS : WAN_TIMING_SETTINGS),
      ),
    };
  };
  return {
    lan: pool("lan", addresses.advertiseAddr),
    wan: pool("wan", addresses.advertiseAddrWan),
    allowedNetworks: {
      lan: cidrs(reader, "serf_lan_allowed_cidrs"),
      wan: cidrs(reader, "serf_wan_allowed_cidrs"),
    },
    // Listing the interfaces takes time, which an agent on the loopback need not spend.
    hostNetworks: addresses.bindAddr === "127.0.0.1" ? [] : interfaces().map(formatNetwork),
    encrypt: reader.string("encrypt"),
    verifyIncoming: reader.bool("encrypt_verify_incoming", true),
    verifyOutgoing: reader.bool("encrypt_verify_outgoing", true),
    keyringFile: !devMode && !reader.bool("disable_keyring_file"),
    coordinates: {
      enabled: !reader.bool("disable_coordinates"),
      ...readSettings(reader, COORDINATE_SETTINGS),
    },
  };
}

function formatNetwork({ address, prefixLength }: NetInterface): string {
  return `${address}/${prefixLength}`;
}

/** Drops values of 0 or less, so that the pool's default timing applies. */
function toTimingOverrides(
  configured: SettingValues<typeof LAN_TIMING_SETTINGS>,
): GossipPoolSettings["timing"] {
  return Object.fromEntries(
    Object.entries(configured).map(([name, value]) => [name, value > 0 ? value : undefined]),
  ) as unknown as GossipPoolSettings["timing"];
}

function reconnectTimeout(reader: ConfigReader, { key, read }: SettingDefinition<number>): number {
  const ms = reader.duration(key, 0);
  if (ms !== 0 && ms < RECONNECT_MIN_MS) reader.errors.push(`${key} must be >= 8h`);
  return read(reader);
}

function cidrs(reader: ConfigReader, key: string): readonly string[] {
  const configured = reader.strings(key);
  const invalid = configured.filter((cidr) => parseCidr(cidr) === undefined);
  if (invalid.length > 0)
    throw new ConfigError(
      `${key}: ${formatErrorList(invalid.map((cidr) => `invalid cidr: ${cidr}`))}`,
    );
  return configured;
}
