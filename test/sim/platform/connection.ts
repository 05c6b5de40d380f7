import type {
  Connection,
  ConnectionHandlers,
  PskContext,
  TlsPeer,
} from "../../../src/lib/platform/index.ts";
import type { TlsHandshakeOptions } from "../../../src/lib/platform/interfaces.ts";
import { identifyKeyHolder } from "../../../src/lib/platform/net/psk-context.ts";
import type { SimProcess } from "../engine/process.ts";
import { hashBytes } from "../engine/random.ts";
import type { Scheduler } from "../engine/scheduler.ts";
import type { Links } from "./links.ts";
import type { TlsContext } from "./tls.ts";

const HIGH_WATER_BYTES = 64 * 1024;
/** The simulated bandwidth, equivalent to 1 Gbit/s. */
const BYTES_PER_MS = 125_000;
/** Time without progress after which the sender's connection times out. */
const SEND_TIMEOUT_MS = 20_000;

/** Stands for each side's part of a TLS handshake. */
const TLS_HELLO = Buffer.of(0x16, 3, 1, 0, 0);

/** The chunk that a handler is borrowing. It is valid until the handler returns or writes. */
let lentBytes: Buffer | undefined;

function overwriteLentBytes(): void {
  lentBytes?.fill(0xa5);
  lentBytes = undefined;
}

function identifyPeer(
  own: TlsContext | PskContext,
  other: TlsContext | PskContext,
  isClient: boolean,
): TlsPeer | undefined {
  if (!("keys" in own))
    return "keys" in other ? undefined : own.identify(other, isClient ? "server" : "client");
  if (!("keys" in other)) return undefined;
  const [client, server] = isClient ? [own, other] : [other, own];
  const key = server.keys.find(({ id }) => id === client.keys[0]?.id);
  return key && identifyKeyHolder(key.id);
}

/** The simulated network that carries all connections. */
interface Carrier {
  readonly scheduler: Scheduler;
  readonly links: Links;
  forget(connection: SimConnection): void;
}

interface Ends {
  readonly process: SimProcess;
  readonly local: string;
  readonly remote: string;
  readonly host: string;
  readonly peerHost: string;
}

interface Segment {
  readonly bytes: Buffer;
  /** The earliest time at which the segment may arrive. */
  readonly at: number;
}

/**
 * One end of a simulated TCP connection. Bytes arrive in order. Packet loss causes delay, a
 * partition blocks delivery, and a reset discards data in flight.
 */
export class SimConnection implements Connection {
  readonly #net: Carrier;
  readonly #ends: Ends;
  #peer: SimConnection | undefined;
  #handlers: ConnectionHandlers | undefined;
  /** Segments in flight. */
  #inFlight: Segment[] = [];
  #arrived: Buffer[] = [];
  #flowing = false;
  #buffered = 0;
  #wantsDrain = false;
  #paused = false;
  /** Set when this end is closing and only data in flight remains to be delivered. */
  #ending = false;
  /** Set when the peer has closed. This end closes after reading all remaining data. */
  #peerEnded = false;
  #closed = false;
  #error: Error | undefined;
  #heldSince: number | undefined;
  #tls: TlsContext | PskContext | undefined;
  /** Set while this end waits for the server's part of a TLS handshake. */
  #onServerHello: (() => void) | undefined;

  constructor(net: Carrier, ends: Ends) {
    this.#net = net;
    this.#ends = ends;
  }

  get remote(): string {
    return this.#ends.remote;
  }

  get local(): string {
    return this.#ends.local;
  }

  get buffered(): number {
    return this.#buffered;
  }

  get usable(): boolean {
    return !this.#closed;
  }

  isOn(host: string): boolean {
    return this.#ends.host === host;
  }

  joinTo(peer: SimConnection): void {
    this.#peer = peer;
  }

  attach(handlers: ConnectionHandlers): void {
    this.#handlers = handlers;
    if (this.#closed) this.#notifyClosed();
    else this.#read();
  }

  write(bytes: Uint8Array): boolean {
    if (this.#closed || this.#ending || !this.#ends.process.alive || bytes.length === 0)
      return this.#buffered < HIGH_WATER_BYTES;
    const now = this.#net.scheduler.now;
    const last = this.#inFlight.at(-1)?.at ?? 0;
    const latencyMs = this.#net.links.streamLatencyMs([this.#ends.host, this.#ends.peerHost]);
    this.#inFlight.push({
      bytes: Buffer.from(bytes),
      at: Math.max(last, now + latencyMs) + bytes.length / BYTES_PER_MS,
    });
    overwriteLentBytes();
    this.#buffered += bytes.length;
    this.flow();
    if (this.#buffered < HIGH_WATER_BYTES) return true;
    this.#wantsDrain = true;
    return false;
  }

  /**
   * Exchanges identities in one round trip, without encryption. Certificates work only in the
   * sandbox.
   */
  secure({ context, first, serverName, onSecure }: TlsHandshakeOptions): void {
    const own = context as unknown as TlsContext | PskContext;
    this.#tls = own;
    const finish = (): void => {
      this.#onServerHello = undefined;
      const other = this.#peer === undefined ? undefined : this.#peer.#tls;
      const peer = other && identifyPeer(own, other, first === undefined);
      if (peer === undefined) {
        this.#close(new Error("TLS handshake failed"));
        this.#peer?.lost();
      } else if (!this.#closed) {
        const channelBinding = Buffer.from([this.local, this.remote].sort().join(" "));
        onSecure("keys" in own ? peer : { ...peer, channelBinding });
      }
    };
    this.write(Buffer.concat([TLS_HELLO, Buffer.from(serverName)]));
    if (first === undefined) this.#onServerHello = finish;
    else queueMicrotask(finish);
  }

  end(): void {
    if (this.#closed || this.#ending) return;
    this.#ending = true;
    this.flow();
  }

  destroy(): void {
    if (this.#closed) return;
    this.#close(undefined);
    const peer = this.#peer;
    this.#net.scheduler.scheduleGlobal(this.#net.links.latencyMs(), () => peer?.lost());
  }

  pause(): void {
    this.#paused = true;
  }

  resume(): void {
    if (!this.#paused) return;
    this.#paused = false;
    this.#ends.process.schedule(0, "io", () => this.#read());
  }

  /** Resets both ends of the connection. */
  reset(): void {
    this.lost();
    this.#peer?.lost();
  }

  /**
   * Closes this end with a connection reset. If the link is blocked, the reset is retried later.
   */
  lost(): void {
    if (this.#closed) return;
    const { host, peerHost, process } = this.#ends;
    if (!process.alive) {
      this.#net.forget(this);
      return;
    }
    if (this.#net.links.blocked(peerHost, host)) {
      this.#net.scheduler.scheduleGlobal(SEND_TIMEOUT_MS, () => this.lost());
      return;
    }
    process.schedule(this.#net.links.latencyMs(), "io", () =>
      this.#close(new Error("read ECONNRESET")),
    );
  }

  /** Schedules delivery of in-flight data. Called after every state change. */
  flow(): void {
    if (this.#flowing || this.#closed) return;
    const { links, scheduler } = this.#net;
    const { host, peerHost } = this.#ends;
    const next = this.#inFlight[0];
    if (next === undefined) {
      if (this.#ending) this.#finish();
      return;
    }
    if (links.blocked(host, peerHost)) {
      this.#hold();
      return;
    }
    this.#heldSince = undefined;
    this.#flowing = true;
    scheduler.scheduleGlobal(next.at - scheduler.now, () => {
      this.#flowing = false;
      if (!this.#closed) this.#deliver();
    });
  }

  #hold(): void {
    const { scheduler } = this.#net;
    if (this.#heldSince !== undefined) return;
    const since = scheduler.now;
    this.#heldSince = since;
    this.#ends.process.schedule(SEND_TIMEOUT_MS, "io", () => {
      if (this.#heldSince === since) this.#close(new Error("write ETIMEDOUT"));
    });
  }

  #deliver(): void {
    const { links, scheduler } = this.#net;
    if (links.blocked(this.#ends.host, this.#ends.peerHost)) {
      this.#hold();
      return;
    }
    const peer = this.#peer;
    if (peer === undefined || peer.#closed || !peer.#ends.process.alive) {
      this.#inFlight = [];
      if (!this.#net.links.blocked(this.#ends.peerHost, this.#ends.host)) this.lost();
      return;
    }
    let size = 0;
    for (
      let next = this.#inFlight[0];
      next !== undefined && next.at <= scheduler.now;
      next = this.#inFlight[0]
    ) {
      this.#inFlight.shift();
      size += next.bytes.length;
      scheduler.note(hashBytes(next.bytes.subarray(0, 64)) ^ next.bytes.length);
      peer.#arrived.push(next.bytes);
    }
    peer.#ends.process.schedule(0, "io", () => peer.#read());
    this.#ends.process.schedule(0, "io", () => this.#drained(size));
    this.flow();
  }

  #drained(size: number): void {
    this.#buffered -= size;
    if (!this.#wantsDrain || this.#buffered >= HIGH_WATER_BYTES / 2 || this.#closed) return;
    this.#wantsDrain = false;
    this.#handlers?.onDrain?.();
  }

  #read(): void {
    if (this.#handlers === undefined || this.#paused || this.#closed) return;
    if (this.#onServerHello !== undefined && this.#arrived.shift() !== undefined)
      this.#onServerHello();
    const bytes = Buffer.concat(this.#arrived);
    this.#arrived = [];
    if (bytes.length > 0) this.#pass(bytes, this.#handlers);
    if (this.#peerEnded && !this.#closed && !this.#paused) this.#close(undefined);
  }

  /** Lends decrypted data to a handler that accepts that, as the real platform does. */
  #pass(bytes: Buffer, handlers: ConnectionHandlers): void {
    if (this.#tls === undefined || handlers.onBorrowedData === undefined) {
      handlers.onData(bytes);
      return;
    }
    lentBytes = bytes;
    handlers.onBorrowedData(bytes);
    overwriteLentBytes();
  }

  #finish(): void {
    const peer = this.#peer;
    this.#net.scheduler.scheduleGlobal(this.#net.links.latencyMs(), () => {
      if (peer === undefined) return;
      peer.#peerEnded = true;
      peer.#ends.process.schedule(0, "io", () => peer.#read());
    });
    this.#ends.process.schedule(0, "io", () => this.#close(undefined));
  }

  #close(error: Error | undefined): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#error = error;
    this.#inFlight = [];
    this.#net.forget(this);
    this.#ends.process.schedule(0, "io", () => this.#notifyClosed());
  }

  #notifyClosed(): void {
    const handlers = this.#handlers;
    this.#handlers = undefined;
    handlers?.onClose(this.#error);
  }
}
