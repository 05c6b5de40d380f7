import { deriveBridgeMacAddress } from "./names.ts";

/** The port in the overlay namespace that receives probes. It is never open on the host. */
export const PROBE_PORT = 19_286;
/** Like a DHCP client, a probe has no address, so it needs no route and causes no ICMP error. */
export const PROBE_SOURCE = "0.0.0.0";

/** A locally administered address that no bridge or container has. */
const SOURCE_MAC = "024b57000000";
const VXLAN_HEADER_BYTES = 8;
const IP_HEADER_BYTES = 20;
const UDP_HEADER_BYTES = 8;
const PAYLOAD_PATTERN = /^kvorum (\S+) (\d+) (\d+) (\d+) (\d) (full|small) /;

export interface OverlayProbe {
  readonly nodeId: string;
  readonly vxlanId: number;
  /** Increases by one with each round of the sender. */
  readonly round: number;
  /** The network's MTU on the sender, or 0 if the sender has no devices for it yet. */
  readonly mtu: number;
  /** The number of small probes in this round. */
  readonly copies: number;
  readonly size: "full" | "small";
}

/**
 * Builds a VXLAN packet (RFC 7348) for the bridge of another node. Its IP packet is padded to
 * `ipBytes`.
 */
export function encodeProbePacket(probe: OverlayProbe, ipBytes: number): Buffer {
  const { nodeId, vxlanId, round, mtu, copies, size } = probe;
  const text = `kvorum ${nodeId} ${vxlanId} ${round} ${mtu} ${copies} ${size} `;
  const payload = Buffer.from(text.padEnd(ipBytes - IP_HEADER_BYTES - UDP_HEADER_BYTES));
  const vxlan = Buffer.alloc(VXLAN_HEADER_BYTES);
  vxlan.writeUInt8(0x08, 0); // the ID is valid
  vxlan.writeUIntBE(vxlanId, 4, 3);
  const bridgeMac = deriveBridgeMacAddress(vxlanId).replaceAll(":", "");
  const ethernet = Buffer.from(`${bridgeMac}${SOURCE_MAC}0800`, "hex");
  const udp = Buffer.alloc(UDP_HEADER_BYTES);
  udp.writeUInt16BE(PROBE_PORT, 0);
  udp.writeUInt16BE(PROBE_PORT, 2);
  udp.writeUInt16BE(udp.length + payload.length, 4);
  return Buffer.concat([vxlan, ethernet, buildIpHeader(udp.length + payload.length), udp, payload]);
}

/** Decodes the UDP payload that the kernel has unwrapped. Returns `undefined` for other data. */
export function decodeProbe(payload: Buffer): OverlayProbe | undefined {
  const [, nodeId, vxlanId, round, mtu, copies, size] =
    PAYLOAD_PATTERN.exec(payload.toString()) ?? [];
  if (nodeId === undefined) return undefined;
  return {
    nodeId,
    vxlanId: Number(vxlanId),
    round: Number(round),
    mtu: Number(mtu),
    copies: Number(copies),
    size: size === "full" ? "full" : "small",
  };
}

function buildIpHeader(dataBytes: number): Buffer {
  const header = Buffer.alloc(IP_HEADER_BYTES);
  header.writeUInt8(0x45, 0); // IPv4 without options
  header.writeUInt16BE(IP_HEADER_BYTES + dataBytes, 2);
  header.writeUInt8(1, 8); // TTL
  header.writeUInt8(17, 9); // UDP
  header.fill(0xff, 16); // to the broadcast address
  let sum = 0;
  for (let at = 0; at < IP_HEADER_BYTES; at += 2) sum += header.readUInt16BE(at);
  header.writeUInt16BE(0xffff - (sum % 0xffff), 10);
  return header;
}
