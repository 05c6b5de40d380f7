import { parseCidr } from "../../lib/util/subnet.ts";
import { singleAddress } from "./addresses.ts";
import { ConfigError, listErrors } from "./decode.ts";
import type { ListInterfaces } from "./interfaces.ts";
import { joinHostPort } from "./ip.ts";
import type { Reader } from "./reader.ts";
import type { GossipSettings, PoolSettings, Ports } from "./runtime.ts";
import { type SettingEntry, type ValuesOf, valuesOf } from "./table/entry.ts";
import { COORDINATES, LAN_TIMING, RECONNECT, WAN_TIMING } from "./table/gossip.ts";

interface Places {
  readonly bindAddr: string;
  readonly advertiseAddr: string;
  readonly advertiseAddrWan: string;
}

/** Consul's least for `reconnect_timeout` and `reconnect_timeout_wan`, milliseconds. */
const RECONNECT_MIN_MS = 8 * 3_600_000;

/** Where an agent gossips and how. Consul configuration docs: `gossip_lan`, `encrypt`, `ports.serf_lan`, `reconnect_timeout`. */
export function gossipSettings(
  from: Reader,
  { ports, places, interfaces, devMode, server }: { ports: Ports; places: Places; interfaces: ListInterfaces; devMode: boolean; server: boolean },
): GossipSettings {
  const pool = (kind: "lan" | "wan", advertise: string): PoolSettings | undefined => {
    const port = kind === "lan" ? ports.serfLan : ports.serfWan;
    const bind = singleAddress(from, `serf_${kind}`, interfaces) ?? places.bindAddr;
    const networks = cidrs(from, `serf_${kind}_allowed_cidrs`);
    if (port < 0 || (kind === "wan" && !server)) return undefined;
    return {
      bind: joinHostPort(bind, port),
      advertise: joinHostPort(advertise, port),
      allowedNetworks: networks,
      reconnectTimeoutMs: reconnectTimeout(from, RECONNECT[kind]),
      timing: timingOf(valuesOf(from, kind === "lan" ? LAN_TIMING : WAN_TIMING)),
    };
  };
  return {
    lan: pool("lan", places.advertiseAddr),
    wan: pool("wan", places.advertiseAddrWan),
    encrypt: from.string("encrypt"),
    verifyIncoming: from.bool("encrypt_verify_incoming", true),
    verifyOutgoing: from.bool("encrypt_verify_outgoing", true),
    keyringFile: !devMode && !from.bool("disable_keyring_file"),
    coordinates: { enabled: !from.bool("disable_coordinates"), ...valuesOf(from, COORDINATES) },
  };
}

/** What is not above 0 leaves the pool's own timing as it is. */
function timingOf(given: ValuesOf<typeof LAN_TIMING>): PoolSettings["timing"] {
  return Object.fromEntries(Object.entries(given).map(([name, value]) => [name, value > 0 ? value : undefined])) as unknown as PoolSettings["timing"];
}

function reconnectTimeout(from: Reader, { key, read }: SettingEntry<number>): number {
  const ms = from.duration(key, 0);
  if (ms !== 0 && ms < RECONNECT_MIN_MS) from.errors.push(`${key} must be >= 8h`);
  return read(from);
}

function cidrs(from: Reader, key: string): readonly string[] {
  const given = from.strings(key);
  const wrong = given.filter((cidr) => parseCidr(cidr) === undefined);
  if (wrong.length > 0) throw new ConfigError(`${key}: ${listErrors(wrong.map((cidr) => `invalid cidr: ${cidr}`))}`);
  return given;
}
