import { isIPv6 } from "node:net";
import { KvorumError } from "../util/errors.ts";
import { formatAddress, parseAddress } from "./dial/index.ts";
import { DATAGRAM_RECEIVE_BYTES } from "./limits.ts";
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
} from "./linux.ts";
import type { DatagramHandlers, DatagramSocket, Sender } from "./ports.ts";
import type { Memory, SystemCalls } from "./system-calls.ts";

/** Datagrams taken or sent by one call. */
const BATCH = 32;
const GOING_BYTES = 65_536;
const NAME_BYTES = 32;
const CONTROL_BYTES = 64;
const HEADER_BYTES = 64;
const VECTOR_BYTES = 16;

/** Where a datagram came from, and the system's note of where it arrived: `send` takes both. */
interface Arrived extends Sender {
  readonly name: Buffer;
  readonly control: Buffer;
}

export interface AnsweringOptions {
  readonly handlers: DatagramHandlers;
  /** Of a datagram that comes; longer ones are cut. */
  readonly maxBytes: number;
}

/**
 * UDP on all addresses of this machine, whose answers leave from the address that was asked (RFC 2181 §4): the system tells with each datagram where it arrived
 * (ip(7), IP_PKTINFO), which Node does not hand on. Throws `unavailable`.
 */
export function bindAnswering(calls: SystemCalls, address: string, options: AnsweringOptions): DatagramSocket {
  const { host, port } = parseAddress(address);
  const six = isIPv6(host);
  const fail = (): never => {
    throw new KvorumError("unavailable", `Cannot bind to ${address}: bind ${calls.fault()} ${address}`);
  };
  const fd = calls.socket(six ? AF_INET6 : AF_INET, SOCK_DGRAM | SOCK_NONBLOCK_CLOEXEC, 0);
  if (fd < 0) return fail();
  const set = (level: number, name: number, value: number): number => calls.setsockopt(fd, level, name, new Uint8Array(Int32Array.of(value).buffer), 4);
  set(SOL_SOCKET, SO_RCVBUF, DATAGRAM_RECEIVE_BYTES);
  const told = set(six ? IPPROTO_IPV6 : IPPROTO_IP, six ? IPV6_RECVPKTINFO : IP_PKTINFO, 1);
  const name = Buffer.alloc(six ? 28 : 16);
  name.writeUInt16LE(six ? AF_INET6 : AF_INET, 0);
  name.writeUInt16BE(port, 2);
  if (told < 0 || calls.bind(fd, name, name.length) < 0) {
    try {
      return fail();
    } finally {
      calls.close(fd);
    }
  }
  return new AnsweringSocket(calls, fd, { address, ...options });
}

class AnsweringSocket implements DatagramSocket {
  readonly address: string;
  readonly #calls: SystemCalls;
  readonly #fd: number;
  readonly #handlers: DatagramHandlers;
  readonly #coming: Messages;
  readonly #going: Messages;
  readonly #waiting: (Sender | undefined)[] = [];
  readonly #watch: { close(): void };
  #open = true;

  constructor(calls: SystemCalls, fd: number, { address, handlers, maxBytes }: AnsweringOptions & { readonly address: string }) {
    this.address = address;
    this.#calls = calls;
    this.#fd = fd;
    this.#handlers = handlers;
    this.#coming = new Messages(calls, maxBytes);
    this.#going = new Messages(calls, GOING_BYTES);
    this.#watch = calls.whenReadable(fd, () => this.#receive());
  }

  /** One call's worth a turn of the loop: others want theirs. */
  #receive(): void {
    if (!this.#open) return;
    this.#coming.reset();
    const count = this.#calls.recvmmsg(this.#fd, this.#coming.address, BATCH, MSG_DONTWAIT_NOSIGNAL, null);
    for (let at = 0; at < count; at++) this.#handlers.onMessage(this.#coming.data(at), this.#coming.from(at));
    this.#flush();
  }

  send(bytes: Uint8Array, to: Sender): void {
    if (!this.#open) return;
    if (!isArrived(to) || bytes.length > GOING_BYTES) {
      this.#handlers.onSendFailed(to, new KvorumError("unavailable", `Cannot send to ${formatAddress(to.host, to.port)}: nothing came from there`));
      return;
    }
    this.#going.put(this.#waiting.length, bytes, to);
    if (this.#waiting.push(to) === BATCH) this.#flush();
    else if (this.#waiting.length === 1) queueMicrotask(() => this.#flush()); // for an answer that is made later
  }

  #flush(): void {
    let first = 0;
    while (this.#open && first < this.#waiting.length) {
      const sent = this.#calls.sendmmsg(this.#fd, this.#going.address + BigInt(first * HEADER_BYTES), this.#waiting.length - first, MSG_DONTWAIT_NOSIGNAL);
      first += Math.max(0, sent);
      const failed = this.#waiting[first];
      if (sent > 0 || failed === undefined) continue;
      this.#handlers.onSendFailed(failed, new KvorumError("unavailable", `Cannot send to ${formatAddress(failed.host, failed.port)}: ${this.#calls.fault()}`));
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
    this.#coming.free();
    this.#going.free();
  }
}

function isArrived(to: Sender): to is Arrived {
  return "control" in to;
}

/** Room for a batch of messages, as recvmmsg(2) and sendmmsg(2) want it: their headers in a row, then what these point to. */
class Messages {
  readonly #memory: Memory;
  readonly #dataBytes: number;

  constructor(calls: SystemCalls, dataBytes: number) {
    this.#dataBytes = dataBytes;
    this.#memory = calls.memory(BATCH * (HEADER_BYTES + VECTOR_BYTES + NAME_BYTES + CONTROL_BYTES + dataBytes));
    for (let at = 0; at < BATCH; at++) {
      const { bytes, address } = this.#memory;
      const head = at * HEADER_BYTES;
      const place = (offset: number): bigint => address + BigInt(offset);
      bytes.fill(0, head, head + HEADER_BYTES);
      bytes.writeBigUInt64LE(place(this.#name(at)), head);
      bytes.writeBigUInt64LE(place(this.#vector(at)), head + 16);
      bytes.writeBigUInt64LE(1n, head + 24);
      bytes.writeBigUInt64LE(place(this.#control(at)), head + 32);
      bytes.writeBigUInt64LE(place(this.#data(at)), this.#vector(at));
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
    return BATCH * (HEADER_BYTES + VECTOR_BYTES + NAME_BYTES + CONTROL_BYTES) + at * this.#dataBytes;
  }

  /** Says how much room there is: the system has written there how much it took. */
  reset(): void {
    for (let at = 0; at < BATCH; at++) this.#setLengths(at, NAME_BYTES, CONTROL_BYTES);
  }

  #setLengths(at: number, name: number, control: number): void {
    this.#memory.bytes.writeUInt32LE(name, at * HEADER_BYTES + 8);
    this.#memory.bytes.writeUInt32LE(control, at * HEADER_BYTES + 40);
  }

  /** A copy: the room is used again. */
  data(at: number): Buffer {
    const start = this.#data(at);
    return Buffer.from(this.#memory.bytes.subarray(start, start + this.#memory.bytes.readUInt32LE(at * HEADER_BYTES + 56)));
  }

  from(at: number): Arrived {
    const { bytes } = this.#memory;
    const name = Buffer.from(bytes.subarray(this.#name(at), this.#name(at) + bytes.readUInt32LE(at * HEADER_BYTES + 8)));
    const control = Buffer.from(bytes.subarray(this.#control(at), this.#control(at) + bytes.readUInt32LE(at * HEADER_BYTES + 40)));
    // the answer takes whatever way leads back
    if (control.length >= 28 && control.readInt32LE(8) === IPPROTO_IP && control.readInt32LE(12) === IP_PKTINFO) control.writeInt32LE(0, 16);
    return { host: hostOf(name), port: name.readUInt16BE(2), name, control };
  }

  put(at: number, data: Uint8Array, { name, control }: Arrived): void {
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

/** The IP in a sockaddr_in or sockaddr_in6. */
function hostOf(name: Buffer): string {
  if (name.readUInt16LE(0) === AF_INET) return `${name[4]}.${name[5]}.${name[6]}.${name[7]}`;
  const groups = Array.from({ length: 8 }, (_, at) => name.readUInt16BE(8 + 2 * at));
  if (groups.slice(0, 5).every((group) => group === 0) && groups[5] === 0xffff) return `::ffff:${name[20]}.${name[21]}.${name[22]}.${name[23]}`;
  const url = new URL(`http://[${groups.map((group) => group.toString(16)).join(":")}]`); // shortens it as usual (RFC 5952)
  return url.hostname.slice(1, -1);
}
