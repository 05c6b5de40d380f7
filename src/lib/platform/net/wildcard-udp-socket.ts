import { isIPv6 } from "node:net";
import { KvorumError } from "../../util/errors.ts";
import { formatIpBytes, unmapIpv4 } from "../../util/net/ip.ts";
import { parseAddress } from "../dial/index.ts";
import type { DatagramHandlers, DatagramPeer, DatagramSocket } from "../interfaces.ts";
import { UDP_RECEIVE_BUFFER_BYTES } from "../limits.ts";
import {
  AF_INET,
  AF_INET6,
  IP_PKTINFO,
  IPPROTO_IP,
  IPPROTO_IPV6,
  IPV6_RECVPKTINFO,
  MSG_DONTWAIT_NOSIGNAL,
  SO_RCVBUF,
  SOCK_DGRAM,
  SOCK_NONBLOCK_CLOEXEC,
  SOL_SOCKET,
} from "../linux.ts";
import type { NativeMemory, SystemCalls } from "../system-calls.ts";
import { reportSendFailure } from "./datagrams.ts";

/** Maximum number of datagrams per system call. */
const BATCH = 32;
const SEND_BUFFER_BYTES = 65_536;
const NAME_BYTES = 32;
const CONTROL_BYTES = 64;
const HEADER_BYTES = 64;
const VECTOR_BYTES = 16;

/**
 * The source address of a received datagram, and the IP_PKTINFO control data that holds its
 * destination address. Both are needed to send a reply.
 */
interface PacketSource extends DatagramPeer {
  readonly name: Buffer;
  readonly control: Buffer;
}

export interface WildcardUdpSocketOptions {
  readonly handlers: DatagramHandlers;
  /** Maximum size of an incoming datagram. Longer ones are truncated. */
  readonly maxBytes: number;
}

/**
 * Binds a UDP socket on a wildcard address that replies from the address each request was sent to
 * (RFC 2181 §4). This needs IP_PKTINFO (ip(7)), which Node does not expose. Throws an error with
 * code `unavailable`.
 */
export function bindWildcardUdpSocket(
  calls: SystemCalls,
  address: string,
  options: WildcardUdpSocketOptions,
): DatagramSocket {
  const { host, port } = parseAddress(address);
  const isV6 = isIPv6(host);
  const bindError = (): KvorumError =>
    new KvorumError(
      "unavailable",
      `Cannot bind to ${address}: bind ${calls.lastError()} ${address}`,
    );
  const fd = calls.socket(isV6 ? AF_INET6 : AF_INET, SOCK_DGRAM | SOCK_NONBLOCK_CLOEXEC, 0);
  if (fd < 0) throw bindError();
  calls.setSocketOption(fd, SOL_SOCKET, SO_RCVBUF, UDP_RECEIVE_BUFFER_BYTES);
  const packetInfoResult = isV6
    ? calls.setSocketOption(fd, IPPROTO_IPV6, IPV6_RECVPKTINFO, 1)
    : calls.setSocketOption(fd, IPPROTO_IP, IP_PKTINFO, 1);
  const name = Buffer.alloc(isV6 ? 28 : 16);
  name.writeUInt16LE(isV6 ? AF_INET6 : AF_INET, 0);
  name.writeUInt16BE(port, 2);
  if (packetInfoResult < 0 || calls.bind(fd, name, name.length) < 0) {
    const error = bindError();
    calls.close(fd);
    throw error;
  }
  return new ReplySocket(calls, fd, { address, ...options });
}

class ReplySocket implements DatagramSocket {
  readonly address: string;
  readonly #calls: SystemCalls;
  readonly #fd: number;
  readonly #handlers: DatagramHandlers;
  readonly #incoming: MessageBatch;
  readonly #outgoing: MessageBatch;
  readonly #waiting: (DatagramPeer | undefined)[] = [];
  readonly #watch: { close(): void };
  #open = true;

  constructor(
    calls: SystemCalls,
    fd: number,
    { address, handlers, maxBytes }: WildcardUdpSocketOptions & { readonly address: string },
  ) {
    this.address = address;
    this.#calls = calls;
    this.#fd = fd;
    this.#handlers = handlers;
    this.#incoming = new MessageBatch(calls, maxBytes);
    this.#outgoing = new MessageBatch(calls, SEND_BUFFER_BYTES);
    this.#watch = calls.whenReadable(fd, () => this.#receive());
  }

  /** Reads one batch per event-loop tick, so that other work is not starved. */
  #receive(): void {
    if (!this.#open) return;
    this.#incoming.reset();
    const count = this.#calls.recvmmsg(
      this.#fd,
      this.#incoming.address,
      BATCH,
      MSG_DONTWAIT_NOSIGNAL,
      null,
    );
    for (let at = 0; at < count; at++)
      this.#handlers.onMessage(this.#incoming.data(at), this.#incoming.from(at));
    this.#flush();
  }

  send(bytes: Uint8Array, to: DatagramPeer): void {
    if (!this.#open) return;
    if (!isPacketSource(to) || bytes.length > SEND_BUFFER_BYTES) {
      reportSendFailure(this.#handlers, to, "no request was received from that address");
      return;
    }
    this.#outgoing.put(this.#waiting.length, bytes, to);
    if (this.#waiting.push(to) === BATCH) this.#flush();
    // Flushes replies that are sent asynchronously.
    else if (this.#waiting.length === 1) queueMicrotask(() => this.#flush());
  }

  #flush(): void {
    let first = 0;
    while (this.#open && first < this.#waiting.length) {
      const sent = this.#calls.sendmmsg(
        this.#fd,
        this.#outgoing.address + BigInt(first * HEADER_BYTES),
        this.#waiting.length - first,
        MSG_DONTWAIT_NOSIGNAL,
      );
      first += Math.max(0, sent);
      const failed = this.#waiting[first];
      if (sent > 0 || failed === undefined) continue;
      reportSendFailure(this.#handlers, failed, this.#calls.lastError());
      first++;
    }
    this.#waiting.length = 0;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (!this.#open) return;
    this.#flush();
    this.#open = false;
    this.#watch.close();
    this.#calls.close(this.#fd);
    this.#incoming.free();
    this.#outgoing.free();
  }
}

function isPacketSource(to: DatagramPeer): to is PacketSource {
  return "control" in to;
}

/**
 * Native memory for a recvmmsg(2) or sendmmsg(2) batch: an array of headers, followed by the
 * buffers they point to.
 */
class MessageBatch {
  readonly #memory: NativeMemory;
  readonly #dataBytes: number;

  constructor(calls: SystemCalls, dataBytes: number) {
    this.#dataBytes = dataBytes;
    this.#memory = calls.memory(
      BATCH * (HEADER_BYTES + VECTOR_BYTES + NAME_BYTES + CONTROL_BYTES + dataBytes),
    );
    for (let at = 0; at < BATCH; at++) {
      const { bytes, address } = this.#memory;
      const head = at * HEADER_BYTES;
      const pointerTo = (offset: number): bigint => address + BigInt(offset);
      bytes.fill(0, head, head + HEADER_BYTES);
      bytes.writeBigUInt64LE(pointerTo(this.#name(at)), head);
      bytes.writeBigUInt64LE(pointerTo(this.#vector(at)), head + 16);
      bytes.writeBigUInt64LE(1n, head + 24);
      bytes.writeBigUInt64LE(pointerTo(this.#control(at)), head + 32);
      bytes.writeBigUInt64LE(pointerTo(this.#data(at)), this.#vector(at));
      bytes.writeBigUInt64LE(BigInt(dataBytes), this.#vector(at) + 8);
    }
  }

  get address(): bigint {
    return this.#memory.address;
  }

  #vector(at: number): number {
    return BATCH * HEADER_BYTES + at * VECTOR_BYTES;
  }
  #name(at: number): number {
    return BATCH * (HEADER_BYTES + VECTOR_BYTES) + at * NAME_BYTES;
  }
  #control(at: number): number {
    return BATCH * (HEADER_BYTES + VECTOR_BYTES + NAME_BYTES) + at * CONTROL_BYTES;
  }
  #data(at: number): number {
    return (
      BATCH * (HEADER_BYTES + VECTOR_BYTES + NAME_BYTES + CONTROL_BYTES) + at * this.#dataBytes
    );
  }

  /** Restores the buffer sizes, which the kernel overwrites with the received lengths. */
  reset(): void {
    for (let at = 0; at < BATCH; at++) this.#setLengths(at, NAME_BYTES, CONTROL_BYTES);
  }

  #setLengths(at: number, name: number, control: number): void {
    this.#memory.bytes.writeUInt32LE(name, at * HEADER_BYTES + 8);
    this.#memory.bytes.writeUInt32LE(control, at * HEADER_BYTES + 40);
  }

  /** Copies out of the reused memory. `lengthOffset` locates the length in the message's header. */
  #copy(at: number, start: number, lengthOffset: number): Buffer {
    const { bytes } = this.#memory;
    const length = bytes.readUInt32LE(at * HEADER_BYTES + lengthOffset);
    return Buffer.from(bytes.subarray(start, start + length));
  }

  data(at: number): Buffer {
    return this.#copy(at, this.#data(at), 56);
  }

  from(at: number): PacketSource {
    const name = this.#copy(at, this.#name(at), 8);
    const control = this.#copy(at, this.#control(at), 40);
    // Clear the interface index so that the reply follows the routing table.
    if (
      control.length >= 28 &&
      control.readInt32LE(8) === IPPROTO_IP &&
      control.readInt32LE(12) === IP_PKTINFO
    )
      control.writeInt32LE(0, 16);
    return { host: formatSockaddrHost(name), port: name.readUInt16BE(2), name, control };
  }

  put(at: number, data: Uint8Array, { name, control }: PacketSource): void {
    const { bytes } = this.#memory;
    bytes.set(name, this.#name(at));
    bytes.set(control, this.#control(at));
    bytes.set(data, this.#data(at));
    this.#setLengths(at, name.length, control.length);
    bytes.writeBigUInt64LE(BigInt(data.length), this.#vector(at) + 8);
  }

  free(): void {
    this.#memory.free();
  }
}

/** Formats the IP address in a sockaddr_in or sockaddr_in6. */
function formatSockaddrHost(name: Buffer): string {
  if (name.readUInt16LE(0) === AF_INET) return `${name[4]}.${name[5]}.${name[6]}.${name[7]}`;
  const ip = unmapIpv4(name.subarray(8, 24));
  return `${ip.length === 4 ? "::ffff:" : ""}${formatIpBytes(ip)}`;
}
