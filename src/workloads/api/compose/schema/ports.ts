import { parseIpBytes } from "../../../../lib/util/net/ip.ts";
import { createComposeError, type SourceLocation } from "../diagnostics.ts";
import type { YamlValue } from "../syntax/yaml.ts";
import {
  declareIgnoredKey,
  listOf,
  structOf,
  withRequiredKey,
  type YamlDecodeContext,
  type YamlDecoder,
} from "./decoders.ts";
import { createScalarDecoder, oneOf, stringDecoder } from "./scalars.ts";
import { attachSourceInfo, getSourceInfo } from "./source-info.ts";

/**
 * Maximum number of ports that a service can have after port ranges are expanded. The limit allows
 * every TCP port and every UDP port.
 */
const MAX_SERVICE_PORTS = 2 * 65_535;

export interface ComposePort {
  readonly target: number;
  /** If absent, the cluster assigns a port. */
  readonly published?: number;
  readonly host_ip?: string;
  readonly protocol: "tcp" | "udp" | "sctp";
  readonly mode: "ingress" | "host";
  readonly name?: string;
}

/** The first and last port of a range. */
type PortRange = readonly [number, number];

const portRange = createScalarDecoder((text): PortRange | undefined => {
  if (text === "") return undefined;
  const [, first, last = first] = /^(\d+)(?:-(\d+))?$/.exec(text) ?? [];
  if (first === undefined || Number(last) > 65_535 || Number(last) < Number(first))
    throw new Error(`${JSON.stringify(text)} is not a port or a range of ports`);
  return [Number(first), Number(last)];
});

const hostAddress = createScalarDecoder((text) => {
  const address = text.replace(/^\[(.*)\]$/, "$1");
  if (address === "") return undefined;
  if (parseIpBytes(address) !== undefined) return address;
  throw new Error(`${JSON.stringify(text)} is not an IP address; write [ADDRESS:]PUBLISHED:TARGET`);
});

const portRanges = withRequiredKey(
  "target",
  structOf({
    target: portRange,
    published: portRange,
    host_ip: hostAddress,
    protocol: oneOf("tcp", "udp", "sctp"),
    mode: oneOf("ingress", "host"),
    name: stringDecoder,
    app_protocol: declareIgnoredKey(
      "ports are forwarded without regard to the application protocol",
    ),
  }),
);

/** Rewrites `[[ADDRESS:]PUBLISHED:]TARGET[/PROTOCOL]` or `KEY=VALUE,…` in the long syntax. */
function toLongSyntax(value: YamlValue): YamlValue {
  if (value.kind !== "text") return value;
  const [mapping = "", protocol = ""] = value.text.split(/\/(.*)/s);
  const [target, published, ...address] = mapping.split(":").reverse();
  const fields = value.text.includes("=")
    ? value.text.split(",").map((field) => field.split("="))
    : Object.entries({ target, published, protocol, host_ip: address.reverse().join(":") });
  const entries = fields
    .filter(([, text = ""]) => text !== "")
    .map(([key = "", text = ""]) => [key, { ...value, text }] as const);
  return { at: value.at, kind: "map", entries: new Map(entries) };
}

/** Pairs each target port with its published port. */
function pairPorts(
  [target, lastTarget]: PortRange,
  published: PortRange | undefined,
  at: SourceLocation,
  { dialect, diagnostics }: YamlDecodeContext,
): readonly Pick<ComposePort, "target" | "published">[] {
  const offsets = (count: number): number[] => Array.from({ length: count }, (_, index) => index);
  const targetCount = lastTarget - target + 1;
  if (published === undefined)
    return offsets(targetCount).map((offset) => ({ target: target + offset }));
  const [first, last] = published;
  const count = last - first + 1;
  if (count === targetCount)
    return offsets(count).map((offset) => ({ target: target + offset, published: first + offset }));
  if (targetCount > 1) throw createComposeError(at, "the two port ranges differ in length");
  if (dialect === "compose") {
    diagnostics.warn(at, `only port ${first} is published, and it reaches all replicas`);
    return [{ target, published: first }];
  }
  diagnostics.warn(at, "all ports of the range are published; docker compose would choose one");
  return offsets(count).map((offset) => ({ target, published: first + offset }));
}

/** Reads a list of ports, and expands ranges. */
export const portListDecoder: YamlDecoder<readonly ComposePort[]> = (list, context) => {
  let total = 0;
  const readItem: YamlDecoder<readonly ComposePort[]> = (value) => {
    if (total > MAX_SERVICE_PORTS) return [];
    const ranges = portRanges(toLongSyntax(value), context);
    const { target, published, host_ip, name, protocol = "tcp", mode = "ingress" } = ranges;
    const pairs = pairPorts(target, published, value.at, context);
    total += pairs.length;
    // Each pair counts as one value, and so does each of its ports.
    context.budget.spend(pairs.length * (published === undefined ? 2 : 3), value.at);
    const common = {
      protocol,
      mode,
      ...(host_ip === undefined ? {} : { host_ip }),
      ...(name === undefined ? {} : { name }),
    };
    const located = attachSourceInfo(common, getSourceInfo(ranges));
    // Spreading would take several times as long for a large range.
    return pairs.map((pair) => Object.assign(pair, located));
  };
  const ports = listOf(readItem)(list, context).flat();
  if (total > MAX_SERVICE_PORTS)
    throw createComposeError(list.at, `a service can have at most ${MAX_SERVICE_PORTS} ports`);
  return ports;
};
