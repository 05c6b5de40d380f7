import { ConfigError } from "./decode.ts";
import type { NetInterface, NetworkInterfaceLister } from "./interfaces.ts";
import { getIpFamily, isUnspecifiedAddress, joinHostPort, stripIpBrackets } from "./ip.ts";
import type { ConfigReader } from "./reader.ts";
import type { PortSettings } from "./runtime.ts";
import { isSettingList, type SettingsTree, type SettingValue } from "./settings.ts";
import {
  expandAddressTemplate,
  extractPipelines,
  getPrivateAddresses,
} from "./sockaddr/template.ts";

/**
 * Maximum number of candidate addresses to list in an error. A container host may have hundreds.
 */
const MAX_ADDRESSES_IN_ERROR_MESSAGE = 10;

/** Settings that hold address lists whose items may be templates. */
const KEYS = ["recursors", "start_join", "start_join_wan", "retry_join", "retry_join_wan"];

export interface AgentAddresses {
  readonly bindAddr: string;
  readonly advertiseAddr: string;
  readonly advertiseAddrWan: string;
  readonly clientAddrs: readonly string[];
  readonly httpListen: readonly string[];
  readonly httpsListen: readonly string[];
  readonly dnsListen: readonly string[];
  readonly kubernetesAddr: string;
  readonly taggedAddresses: Readonly<Record<string, string>>;
}

/** The file in the data directory that holds the advertise address of the previous run. */
export const LAST_ADVERTISE_ADDRESS_FILE = "advertise-addr";

/** Host-local bridges of Docker, Podman and CNI, and the host's links to overlay networks. */
const CONTAINER_BRIDGE =
  /^(docker\d+|docker_gwbridge|br-[0-9a-f]{12}|(cni-)?podman\d+|cni\d+|kvh\d+)$/;

export interface HostNetworkInfo {
  readonly interfaces: NetworkInterfaceLister;
  /** Returns the address that an agent with this data directory advertised in its previous run. */
  readonly lastAddress?: (dataDir: string) => string | undefined;
}

export function readPorts(reader: ConfigReader): PortSettings {
  const port = (name: string): number => {
    const value = reader.number(`ports.${name}`, -1);
    if (value > 65_535) reader.errors.push(`ports.${name}: invalid port: ${value}`);
    return value <= 0 ? -1 : value;
  };
  for (const range of ["proxy", "sidecar", "expose"])
    for (const end of ["min", "max"]) port(`${range}_${end}_port`);
  return {
    server: port("server"),
    http: port("http"),
    https: port("https"),
    dns: port("dns"),
    grpc: port("grpc"),
    kubernetes: port("kubernetes"),
    kubelet: port("kubelet"),
    serfLan: port("serf_lan"),
    serfWan: port("serf_wan"),
  };
}

/**
 * Resolves all addresses: expands templates, rejects host names and derives defaults. Throws
 * `ConfigError` for fatal errors. Non-fatal errors are recorded in `reader`.
 */
export function readAddresses(
  reader: ConfigReader,
  ports: PortSettings,
  host: HostNetworkInfo,
): AgentAddresses {
  const { interfaces } = host;
  const bindAddr = bindAddress(reader, interfaces);
  const clientAddrs = reader.has("client_addr") ? expand(reader, "client_addr", interfaces) : [];
  if (clientAddrs.some((address) => address.startsWith("unix://")))
    reader.errors.push("client_addr cannot be a unix socket");
  const advertiseAddr = advertiseAddress(reader, bindAddr, host);
  const advertiseAddrWan = advertiseWan(reader, advertiseAddr, interfaces);
  if (reader.string("addresses.dns").includes("unix://"))
    throw new ConfigError("DNS address cannot be a unix socket");
  if (reader.has("addresses.grpc")) expand(reader, "addresses.grpc", interfaces);
  return {
    bindAddr,
    clientAddrs,
    advertiseAddr,
    advertiseAddrWan,
    httpListen: getListenAddresses(reader, {
      key: "addresses.http",
      others: clientAddrs,
      port: ports.http,
      interfaces,
    }),
    httpsListen: getListenAddresses(reader, {
      key: "addresses.https",
      others: clientAddrs,
      port: ports.https,
      interfaces,
    }),
    dnsListen: getListenAddresses(reader, {
      key: "addresses.dns",
      others: clientAddrs,
      port: ports.dns,
      interfaces,
    }),
    kubernetesAddr: readSingleAddress(reader, "addresses.kubernetes", interfaces) ?? bindAddr,
    taggedAddresses: buildTaggedAddresses(reader, advertiseAddr, advertiseAddrWan),
  };
}

function bindAddress(reader: ConfigReader, interfaces: NetworkInterfaceLister): string {
  const found = expandTemplate(reader, "bind_addr", interfaces)
    .split(/\s+/)
    .filter((part) => part !== "");
  if (found.length > 1)
    throw new ConfigError(
      "bind_addr cannot contain multiple addresses. Use 'addresses.{dns,http,https}' instead.",
    );
  const [address = ""] = found;
  if (address.startsWith("unix://")) throw new ConfigError("bind_addr cannot be a unix socket");
  if (getIpFamily(address) === undefined) {
    const raw = reader.string("bind_addr");
    throw new ConfigError(
      `bind_addr cannot be empty${raw === "" || raw === address ? "" : `: ${JSON.stringify(raw)} gives no address`}${address === "" ? "" : `: ${JSON.stringify(address)} is no IP`}`,
    );
  }
  return stripIpBrackets(address);
}

function advertiseAddress(reader: ConfigReader, bindAddr: string, host: HostNetworkInfo): string {
  const { interfaces } = host;
  const byFamily = [4, 6].map((family) =>
    readSingleAddress(reader, `advertise_addr_ipv${family}`, interfaces),
  );
  const configured =
    readSingleAddress(reader, "advertise_addr", interfaces) ??
    byFamily[bindAddr.includes(":") ? 1 : 0];
  if (configured !== undefined) {
    if (isUnspecifiedAddress(configured))
      throw new ConfigError("Advertise address cannot be 0.0.0.0, :: or [::]");
    return configured;
  }
  if (!isUnspecifiedAddress(bindAddr)) return bindAddr;
  return detectAdvertiseAddress(reader, bindAddr, host);
}

function advertiseWan(
  reader: ConfigReader,
  lan: string,
  interfaces: NetworkInterfaceLister,
): string {
  const byFamily = [4, 6].map((family) =>
    readSingleAddress(reader, `advertise_addr_wan_ipv${family}`, interfaces),
  );
  const configured =
    readSingleAddress(reader, "advertise_addr_wan", interfaces) ??
    byFamily[lan.includes(":") ? 1 : 0];
  if (configured !== undefined && isUnspecifiedAddress(configured))
    throw new ConfigError("Advertise WAN address cannot be 0.0.0.0, :: or [::]");
  return configured ?? lan;
}

function detectAdvertiseAddress(
  reader: ConfigReader,
  bindAddr: string,
  { interfaces, lastAddress }: HostNetworkInfo,
): string {
  if (bindAddr === "0.0.0.0") {
    const found = candidateAddresses(interfaces, lastAddress?.(reader.string("data_dir")));
    const [first, second] = found;
    const loopback = onlyLoopback(interfaces);
    if (loopback !== undefined) {
      reader.warn(
        `Only the loopback interface has an address: advertising ${loopback}, which other machines cannot reach`,
      );
      return loopback;
    }
    if (first === undefined)
      throw new ConfigError(
        "No private IPv4 address found: please configure one with 'bind' and/or 'advertise'",
      );
    if (second !== undefined) throw new ConfigError(formatMultipleAddressesError(found));
    return first.address;
  }
  const found = expandAddressTemplate(
    '{{ GetPublicInterfaces | include "type" "IPv6" | limit 1 | attr "address" }}',
    interfaces,
  );
  if (found === "")
    throw new ConfigError(
      "No public IPv6 address found: please configure one with 'bind' and/or 'advertise'",
    );
  return found;
}

/**
 * Returns the private addresses that the agent could advertise. Skips container bridges and prefers
 * the previous run's address, so that a new interface such as a VPN does not make the choice
 * ambiguous and prevent a restart.
 */
function candidateAddresses(
  interfaces: NetworkInterfaceLister,
  last: string | undefined,
): readonly NetInterface[] {
  const all = getPrivateAddresses(interfaces);
  const external = all.filter(({ name }) => !CONTAINER_BRIDGE.test(name));
  const candidates = external.length > 0 ? external : all;
  const previous = candidates.find(({ address }) => address === last);
  return previous === undefined ? candidates : [previous];
}

/**
 * Returns the loopback address if it is the machine's only IPv4 address. Otherwise returns
 * `undefined`.
 */
function onlyLoopback(interfaces: NetworkInterfaceLister): string | undefined {
  const all = interfaces().filter(({ family }) => family === 4);
  return all.every(({ loopback }) => loopback) ? all[0]?.address : undefined;
}

/** Builds an error message that lists each candidate address with the flag that selects it. */
function formatMultipleAddressesError(found: readonly NetInterface[]): string {
  const lines = found.slice(0, MAX_ADDRESSES_IN_ERROR_MESSAGE).map(({ name, address }) => {
    const alone = found.filter((other) => other.name === name).length === 1;
    return `  ${address} (${name}): -bind=${alone ? `'{{ GetInterfaceIP "${name}" }}'` : address}`;
  });
  const more = found.length > lines.length ? [`  and ${found.length - lines.length} more`] : [];
  return [
    "Multiple private IPv4 addresses found. Please configure one with 'bind' and/or 'advertise'.",
    "Use one of these flags (-advertise accepts the same values and keeps the agent listening on all addresses):",
    ...lines,
    ...more,
  ].join("\n");
}

/**
 * Returns the single IP address in a setting after expanding templates, or `undefined` if it is not
 * set.
 */
export function readSingleAddress(
  reader: ConfigReader,
  key: string,
  interfaces: NetworkInterfaceLister,
): string | undefined {
  if (!reader.has(key)) return undefined;
  const [first, ...more] = expandTemplate(reader, key, interfaces)
    .split(/\s+/)
    .filter((part) => part !== "");
  if (first === undefined) return undefined;
  const invalid = [first, ...more].find((part) => getIpFamily(part) === undefined);
  if (invalid?.startsWith("unix://") === true) reader.errors.push(`${key} cannot be a unix socket`);
  else if (invalid !== undefined) reader.errors.push(`${key}: invalid ip address: ${invalid}`);
  else if (more.length > 0)
    reader.errors.push(`${key}: multiple addresses found: ${[first, ...more].join(" ")}`);
  else return stripIpBrackets(first);
  return undefined;
}

function getListenAddresses(
  reader: ConfigReader,
  {
    key,
    others,
    port,
    interfaces,
  }: {
    readonly key: string;
    readonly others: readonly string[];
    readonly port: number;
    readonly interfaces: NetworkInterfaceLister;
  },
): readonly string[] {
  const own = reader.has(key) ? expand(reader, key, interfaces) : others;
  return own.flatMap((address) =>
    address.startsWith("unix://") ? [address] : port > 0 ? [joinHostPort(address, port)] : [],
  );
}

function expand(
  reader: ConfigReader,
  key: string,
  interfaces: NetworkInterfaceLister,
): readonly string[] {
  const parts = expandTemplate(reader, key, interfaces)
    .split(/\s+/)
    .filter((part) => part !== "");
  const invalid = parts.find(
    (part) => !part.startsWith("unix://") && getIpFamily(part) === undefined,
  );
  if (invalid !== undefined) reader.errors.push(`${key}: invalid ip address: ${invalid}`);
  return invalid === undefined
    ? parts.map((part) => (part.startsWith("unix://") ? part : stripIpBrackets(part)))
    : [];
}

function expandTemplate(
  reader: ConfigReader,
  key: string,
  interfaces: NetworkInterfaceLister,
): string {
  const text = reader.string(key);
  try {
    for (const pipe of extractPipelines(text))
      if (expandAddressTemplate(pipe, interfaces) === "")
        reader.warn(`${key}: ${pipe} gives no address`);
    return expandAddressTemplate(text, interfaces);
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    reader.errors.push(`${key}: ${error.message}`);
    // This placeholder is never used, because the recorded error aborts startup.
    return "127.0.0.1";
  }
}

function buildTaggedAddresses(
  reader: ConfigReader,
  lan: string,
  wan: string,
): Readonly<Record<string, string>> {
  const tags: Record<string, string> = { ...reader.stringMap("tagged_addresses"), lan, wan };
  tags[`lan_ipv${lan.includes(":") ? 6 : 4}`] = lan;
  tags[`wan_ipv${wan.includes(":") ? 6 : 4}`] = wan;
  return tags;
}

/**
 * Expands the templates in address lists. A template may yield any number of addresses; `warn` is
 * called if it yields none. Throws a `ConfigError` that names the key.
 */
export function expandAddressLists(
  settings: SettingsTree,
  interfaces: NetworkInterfaceLister,
  warn: (text: string) => void,
): SettingsTree {
  const expanded: Record<string, SettingValue> = {};
  for (const key of KEYS) {
    const list = settings[key];
    if (isSettingList(list))
      expanded[key] = list.flatMap((item) =>
        typeof item === "string" ? expandItem(key, item, interfaces, warn) : [],
      );
  }
  return { ...settings, ...expanded };
}

function expandItem(
  key: string,
  item: string,
  interfaces: NetworkInterfaceLister,
  warn: (text: string) => void,
): readonly string[] {
  if (!item.includes("{{")) return [item];
  try {
    const found = expandAddressTemplate(item, interfaces)
      .split(/\s+/)
      .filter((address) => address !== "");
    if (found.length === 0) warn(`${key}: ${item} gives no address`);
    return found;
  } catch (error) {
    if (error instanceof ConfigError)
      throw new ConfigError(`${key}: ${error.message}`, { cause: error });
    throw error;
  }
}
