import {
  type DatagramSocket,
  formatAddress,
  type Listener,
  parseAddress,
} from "../../lib/platform/index.ts";
import { parseUnmappedIp } from "../../lib/util/net/ip.ts";
import type { DatagramMessage, GossipAddress, StreamMessage } from "./core/index.ts";
import { formatGossipAddress, formatGossipIp } from "./ip.ts";
import {
  type GossipTransportDeps,
  type StreamReply,
  StreamServer,
  sendStreamRequest,
} from "./streams.ts";
import { decodeDatagram, encodeDatagram } from "./wire/envelope.ts";

/** Minimum datagram size for compression. */
const MIN_COMPRESSION_BYTES = 128;
/** Maximum attempts to find an ephemeral port that is free for both UDP and TCP. */
const MAX_PORT_BIND_ATTEMPTS = 16;

export interface TransportHandlers {
  onDatagram(from: GossipAddress, messages: readonly DatagramMessage[]): void;
  /**
   * Handles a request received over TCP and returns the response, if any. The optional `after`
   * callback runs once the response has been written.
   */
  onStream(message: StreamMessage): StreamReply;
}

/**
 * Gossip transport over UDP and TCP on one port, including encoding, compression and encryption.
 */
export class GossipTransport implements AsyncDisposable {
  /** The bound `ip:port`. */
  readonly address: string;
  readonly #deps: GossipTransportDeps;
  readonly #socket: DatagramSocket;
  readonly #listener: Listener;
  /** Cancel functions of in-flight requests. */
  readonly #inFlight = new Set<() => void>();

  private constructor(deps: GossipTransportDeps, socket: DatagramSocket, listener: Listener) {
    this.#deps = deps;
    this.#socket = socket;
    this.#listener = listener;
    this.address = socket.address;
  }

  /** Binds both sockets. Rejects with code `unavailable` if the address is in use. */
  static async open(
    bind: string,
    deps: GossipTransportDeps,
    handlers: TransportHandlers,
  ): Promise<GossipTransport> {
    const { network } = deps.platform;
    const server = new StreamServer(deps, (message) => handlers.onStream(message));
    const { host, port } = parseAddress(bind);
    for (let tries = 1; ; tries++) {
      const listener = await network.listen(bind, (connection) => server.accept(connection));
      const bound = port === 0 ? parseAddress(listener.address).port : port;
      try {
        const socket = await network.bindDatagrams(formatAddress(host, bound), {
          onMessage: (bytes, from) => receive(bytes, from, deps, handlers),
          // The core treats this as packet loss. A host without a route may well be down.
          onSendFailed: (_to, error) => {
            deps.metrics.sendFailed.add(1);
            deps.log.warn("send", "Failed to send a datagram", { error });
          },
        });
        return new GossipTransport(deps, socket, listener);
      } catch (error) {
        await listener[Symbol.asyncDispose]();
        // The ephemeral TCP port may be in use for UDP, so try another.
        if (port !== 0 || tries >= MAX_PORT_BIND_ATTEMPTS) throw error;
      }
    }
  }

  /**
   * Sends encoded messages in one datagram. Ignores invalid addresses, which can come from the
   * network.
   */
  send(to: GossipAddress, messages: readonly Uint8Array[], crc: boolean): void {
    const host = formatGossipIp(to.ip);
    if (host === undefined || to.port < 1 || to.port > 65_535 || messages.length === 0) return;
    const { keyring, compress, metrics } = this.#deps;
    const size = messages.reduce((sum, message) => sum + message.length, 0);
    const bytes = encodeDatagram(messages, {
      compress: compress && size >= MIN_COMPRESSION_BYTES,
      crc,
      sealing: keyring.encryption,
    });
    metrics.udpSent.add(bytes.length);
    this.#socket.send(bytes, { host, port: to.port });
  }

  /**
   * Sends a request over TCP and returns the response. Rejects with code `unavailable`, `timeout`
   * or `bad-request`.
   */
  request(to: GossipAddress, message: StreamMessage, timeoutMs: number): Promise<StreamMessage> {
    return sendStreamRequest(formatGossipAddress(to), message, {
      ...this.#deps,
      timeoutMs,
      source: this.address,
      inFlight: this.#inFlight,
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const abort of [...this.#inFlight]) abort();
    await Promise.all([this.#socket[Symbol.asyncDispose](), this.#listener[Symbol.asyncDispose]()]);
  }
}

/** Reports whether messages from an IP address are accepted, and logs a refusal. */
function admitSource(ip: string, { findSourceRefusal, log }: GossipTransportDeps): boolean {
  const error = findSourceRefusal?.(ip);
  if (error !== undefined) log.warn("source", "Refused a gossip message", { from: ip, error });
  return error === undefined;
}

function receive(
  bytes: Buffer,
  from: { readonly host: string; readonly port: number },
  deps: GossipTransportDeps,
  handlers: TransportHandlers,
): void {
  const ip = parseUnmappedIp(from.host);
  if (ip === undefined || !admitSource(from.host, deps)) return;
  deps.metrics.udpReceived.add(bytes.length);
  const messages = decodeDatagram(bytes, deps.keyring.decryption, (error) => {
    deps.metrics.badMessages.add(1);
    deps.log.warn("datagram", "Failed to decode a datagram", {
      from: formatAddress(from.host, from.port),
      error: error.message,
    });
  });
  if (messages.length > 0) handlers.onDatagram({ ip, port: from.port }, messages);
}
