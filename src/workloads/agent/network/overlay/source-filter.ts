// Builds the classic BPF program that limits a bridge port to the addresses of its container.
import { isIPv4 } from "node:net";
import { parseSubnet } from "../../../../lib/util/net/subnet.ts";

/** The addresses that a container has on one interface. */
export interface InterfaceAddresses {
  readonly mac: string;
  /** IP addresses without prefix lengths. */
  readonly addresses: readonly string[];
}

/** An opcode, the instructions to skip if a test is true or false, and an operand. */
type Instruction = readonly [opcode: number, skipIfTrue: number, skipIfFalse: number, k: number];
type Program = readonly Instruction[];

const loadWord = (offset: number): Instruction => [0x20, 0, 0, offset];
const loadHalfWord = (offset: number): Instruction => [0x28, 0, 0, offset];
const loadByte = (offset: number): Instruction => [0x30, 0, 0, offset];
const maskWith = (bits: number): Instruction => [0x54, 0, 0, bits];
const LOAD_LENGTH: Instruction = [0x80, 0, 0, 0];
/** Loads 1 if the frame had a VLAN tag, which the kernel has already removed from its bytes. */
const LOAD_HAS_VLAN = loadWord(0xffff_f030);
/** Loads the length of the IPv4 header into the index register, and then the port after it. */
const LOAD_DESTINATION_PORT: Program = [
  [0xb1, 0, 0, 14],
  [0x48, 0, 0, 16],
];
const JUMP_IF_EQUAL = 0x15;
const JUMP_IF_AT_LEAST = 0x35;
const ACCEPT: Instruction = [0x06, 0, 0, 0];
const DROP: Instruction = [0x06, 0, 0, 2];

/** Offsets from the start of an Ethernet frame, and the shortest valid frames, in bytes. */
const ETHERNET = { source: 6, type: 12 };
const ARP = { type: 0x0806, senderMac: 22, senderAddress: 28, minLength: 42 };
const IPV4 = { type: 0x0800, fragment: 20, protocol: 23, source: 26, minLength: 34 };
const IPV6 = { type: 0x86dd, nextHeader: 20, hopLimit: 21, source: 22, minLength: 54 };
const ICMPV6 = { protocol: 58, type: 54, target: 62, advertisementLength: 78 };
const ICMPV6_TYPES = { routerAdvertisement: 134, neighborAdvertisement: 136, redirect: 137 };
/** Receivers ignore neighbor discovery messages with any other hop limit. */
const DISCOVERY_HOP_LIMIT = 255;
/** The hop-by-hop, routing, fragment, authentication and destination headers. */
const EXTENSION_HEADERS = [0, 43, 44, 51, 60];
const LINK_LOCAL_PREFIX = 0xfe80_0000;
const FRAGMENT_OFFSET_MASK = 0x1fff;
const UDP = 17;

/**
 * Returns a program, in the `bytecode` format of `tc`, that accepts only untagged IP and ARP frames
 * from the interface's own addresses. UDP packets over IPv4 to `closedUdpPort` are dropped.
 */
export function buildSourceFilter(own: InterfaceAddresses, closedUdpPort?: number): string {
  const mac = Buffer.from(own.mac.replaceAll(":", ""), "hex");
  const ipv4 = own.addresses.find((address) => isIPv4(address)) ?? "0.0.0.0";
  const address = Buffer.from(ipv4.split(".").map(Number)).readUInt32BE();
  const ipv6 = own.addresses.map(parseSubnet).find((one) => one?.version === 6);
  const requireMac = (offset: number): Program => [
    ...requireEqual(loadWord(offset), mac.readUInt32BE()),
    ...requireEqual(loadHalfWord(offset + 4), mac.readUInt16BE(4)),
  ];
  const ifType = (type: number, body: Program): Program =>
    ifEqual([loadHalfWord(ETHERNET.type)], type, [...body, ACCEPT]);
  const program = [
    ...requireEqual(LOAD_HAS_VLAN, 0),
    ...requireLength(IPV4.minLength),
    ...requireMac(ETHERNET.source),
    ...ifType(IPV4.type, [
      ...requireEqual(loadWord(IPV4.source), address),
      ...(closedUdpPort === undefined ? [] : dropUdpTo(closedUdpPort)),
    ]),
    ...ifType(ARP.type, [
      ...requireLength(ARP.minLength),
      ...requireMac(ARP.senderMac),
      ...requireEqual(loadWord(ARP.senderAddress), address),
    ]),
    ...(ipv6 === undefined ? [] : ifType(IPV6.type, checkIpv6(ipv6.first))),
    DROP,
  ];
  return [program.length, ...program.map((instruction) => instruction.join(" "))].join(",");
}

/** Drops IPv6 packets that come from another address, or that would divert its traffic. */
function checkIpv6(address: bigint): Program {
  const loadNextHeader = [loadByte(IPV6.nextHeader)];
  const ifIcmpType = (type: number, body: Program): Program =>
    ifEqual([loadByte(ICMPV6.type)], type, body);
  const checkDiscovery = [
    // An extension header would hide the message's type.
    ...EXTENSION_HEADERS.flatMap((header) => ifEqual(loadNextHeader, header, [DROP])),
    ...ifEqual(loadNextHeader, ICMPV6.protocol, [
      ...ifIcmpType(ICMPV6_TYPES.routerAdvertisement, [DROP]),
      ...ifIcmpType(ICMPV6_TYPES.redirect, [DROP]),
      ...ifIcmpType(ICMPV6_TYPES.neighborAdvertisement, [
        ...requireLength(ICMPV6.advertisementLength),
        ...requireIpv6(ICMPV6.target, address),
      ]),
    ]),
  ];
  return [
    ...requireLength(IPV6.minLength),
    ...requireIpv6(IPV6.source, address),
    ...ifEqual([loadByte(IPV6.hopLimit)], DISCOVERY_HOP_LIMIT, checkDiscovery),
  ];
}

/** Requires an address or a link-local one, which neighbor discovery uses, at an offset. */
function requireIpv6(offset: number, address: bigint): Program {
  const checkWords = [0, 1, 2, 3].flatMap((index) => {
    const word = Number(BigInt.asUintN(32, address >> BigInt(96 - 32 * index)));
    return requireEqual(loadWord(offset + 4 * index), word);
  });
  return [
    loadWord(offset),
    [JUMP_IF_EQUAL, checkWords.length, 0, LINK_LOCAL_PREFIX],
    ...checkWords,
  ];
}

/** Drops a datagram's first fragment, which is the only one that has the port. */
function dropUdpTo(port: number): Program {
  const loadFragmentOffset = [loadHalfWord(IPV4.fragment), maskWith(FRAGMENT_OFFSET_MASK)];
  const checkPort = ifEqual(LOAD_DESTINATION_PORT, port, [DROP]);
  return ifEqual([loadByte(IPV4.protocol)], UDP, ifEqual(loadFragmentOffset, 0, checkPort));
}

function ifEqual(load: Program, value: number, body: Program): Program {
  return [...load, [JUMP_IF_EQUAL, 0, body.length, value], ...body];
}

function requireEqual(load: Instruction, value: number): Program {
  return [load, [JUMP_IF_EQUAL, 1, 0, value], DROP];
}

/** Drops short frames, because the kernel accepts a frame if the program reads beyond its end. */
function requireLength(bytes: number): Program {
  return [LOAD_LENGTH, [JUMP_IF_AT_LEAST, 1, 0, bytes], DROP];
}
