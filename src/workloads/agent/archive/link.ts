import { once } from "node:events";
import type { Socket } from "node:net";
import { connect, createServer, type TLSSocket } from "node:tls";
import {
  enableTcpKeepAlive,
  formatAddress,
  getSystemErrorCode,
} from "../../../lib/platform/index.ts";
import { raceWithAbortSignal } from "../../../lib/util/async/abort.ts";
import { getErrorMessage, KvorumError } from "../../../lib/util/errors.ts";
import {
  list,
  nonNegativeIntSchema,
  optional,
  record,
  stringSchema,
} from "../../../lib/util/schema.ts";
import { ByteReader } from "./byte-reader.ts";
import { LINK_CONNECT_TIMEOUT_MS, MAX_METADATA_BYTES, MAX_PENDING_CONNECTIONS } from "./limits.ts";

/** Where one side of a link waits for the other, and the secret that authenticates both. */
export interface LinkEndpoint {
  readonly host: string;
  readonly port: number;
  /** 32 random bytes in hex, used for one connection. */
  readonly key: string;
}

/** A message before or after an archive. A message with `error` ends the link. */
export interface LinkMessage {
  readonly error?: string | undefined;
  /** Before an archive: the expected bytes of file data, if they are known. */
  readonly totalBytes?: number | undefined;
  /** After an archive: the results of `digestTree` and `TreePacker`, for verifying a copy. */
  readonly digest?: string | undefined;
  readonly checksum?: number | undefined;
  readonly warnings?: readonly string[] | undefined;
}

const messageSchema = record<LinkMessage>({
  error: optional(stringSchema),
  totalBytes: optional(nonNegativeIntSchema),
  digest: optional(stringSchema),
  checksum: optional(nonNegativeIntSchema),
  warnings: optional(list(stringSchema)),
});

/** A frame starts with its kind and a 32-bit length. */
const FRAME_HEADER_BYTES = 5;
const DATA_FRAME = 0;
const MESSAGE_FRAME = 1;
/** Node uses a pre-shared key only with SHA-256 suites. */
const TLS_OPTIONS = { minVersion: "TLSv1.3", ciphers: "TLS_AES_128_GCM_SHA256" } as const;

/**
 * A TLS connection that carries one archive. The sender writes a message, the data and another
 * message, and the receiver answers with a message. A broken link therefore never looks complete.
 */
export class ArchiveLink implements Disposable {
  readonly #socket: Socket;
  readonly #reader: ByteReader;

  constructor(socket: Socket) {
    this.#socket = socket;
    socket.on("error", () => undefined); // reported by the next read or write
    socket.setNoDelay(true);
    enableTcpKeepAlive(socket);
    const chunks = async function* (): AsyncGenerator<Uint8Array> {
      try {
        yield* socket;
      } catch {
        throw new BrokenLinkError();
      }
    };
    this.#reader = new ByteReader(chunks(), () => new BrokenLinkError());
  }

  /**
   * Sends an archive between two messages, and returns the receiver's answer. Rejects as soon as
   * the receiver reports an error.
   */
  async sendArchive(
    chunks: Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
    first: LinkMessage = {},
    createLast: () => LinkMessage = () => ({}),
  ): Promise<LinkMessage> {
    const send = async (): Promise<void> => {
      await this.sendMessage(first);
      for await (const chunk of chunks) await this.#send(DATA_FRAME, chunk);
      await this.sendMessage(createLast());
    };
    const [answer] = await Promise.all([this.receiveMessage(), send()]);
    return answer;
  }

  sendMessage(message: LinkMessage): Promise<void> {
    return this.#send(MESSAGE_FRAME, Buffer.from(JSON.stringify(message)));
  }

  /** Returns the next message. Rejects if it reports an error. */
  async receiveMessage(): Promise<LinkMessage> {
    const next = await this.receiveData().next();
    if (next.done !== true) throw new KvorumError("internal", "the peer sent unexpected data");
    return next.value;
  }

  /** Yields the data before the next message, and returns that message. */
  async *receiveData(): AsyncGenerator<Uint8Array, LinkMessage> {
    for (;;) {
      const header = await this.#reader.read(FRAME_HEADER_BYTES);
      let length = header.readUInt32BE(1);
      if (header[0] === MESSAGE_FRAME) return this.#readMessage(length);
      while (length > 0) {
        const piece = await this.#reader.readSome(length);
        length -= piece.length;
        yield piece;
      }
    }
  }

  [Symbol.dispose](): void {
    this.#socket.destroy();
  }

  async #readMessage(length: number): Promise<LinkMessage> {
    if (length > MAX_METADATA_BYTES)
      throw new KvorumError("too-large", `the peer sent a message of ${length} bytes`);
    const text = (await this.#reader.read(length)).toString();
    const message = messageSchema(JSON.parse(text), "message");
    if (message.error !== undefined) throw new LinkPeerError(message.error);
    return message;
  }

  /** Resolves when the kernel has taken the frame. */
  #send(kind: number, payload: Uint8Array): Promise<void> {
    const header = Buffer.alloc(FRAME_HEADER_BYTES, kind);
    header.writeUInt32BE(payload.length, 1);
    return new Promise((resolve, reject) => {
      this.#socket.cork();
      this.#socket.write(header);
      this.#socket.write(payload, (error) => (error ? reject(new BrokenLinkError()) : resolve()));
      this.#socket.uncork();
    });
  }
}

/** The other side failed, and sent the cause. */
export class LinkPeerError extends KvorumError {
  override readonly name = "LinkPeerError";
  constructor(message: string) {
    super("unavailable", message);
  }
}

/** The other side closed the link or became unreachable. */
class BrokenLinkError extends KvorumError {
  override readonly name = "BrokenLinkError";
  constructor() {
    super("unavailable", "the connection broke before the transfer was complete");
  }
}

/**
 * Listens on a free port of `host`, or of all addresses if `host` is not local, as behind NAT.
 * Resolves with the first connection that proves knowledge of the key. The signal closes the port
 * and that connection.
 */
export async function acceptLink(
  { host, key }: Omit<LinkEndpoint, "port">,
  onListening: (endpoint: LinkEndpoint) => void,
  signal?: AbortSignal,
): Promise<ArchiveLink> {
  const server = createServer({
    ...TLS_OPTIONS,
    handshakeTimeout: LINK_CONNECT_TIMEOUT_MS,
    pskCallback: () => Buffer.from(key, "hex"),
  });
  server.maxConnections = MAX_PENDING_CONNECTIONS;
  server.on("tlsClientError", (_, socket) => socket.destroy());
  await once(server.listen({ host, port: 0 }), "listening").catch((error: unknown) => {
    if (getSystemErrorCode(error) !== "EADDRNOTAVAIL") throw error;
    return once(server.listen({ port: 0 }), "listening");
  });
  const bound = server.address();
  const accepted = new Promise<TLSSocket>((resolve) => server.once("secureConnection", resolve));
  onListening({ host, key, port: typeof bound === "object" && bound !== null ? bound.port : 0 });
  try {
    const socket = await (signal ? raceWithAbortSignal(accepted, signal) : accepted);
    signal?.addEventListener("abort", () => socket.destroy());
    return new ArchiveLink(socket);
  } finally {
    server.on("secureConnection", (late) => late.destroy()).close();
  }
}

/** Connects to an endpoint. Rejects with code `unavailable`. */
export async function dialLink({ host, port, key }: LinkEndpoint): Promise<ArchiveLink> {
  const socket = connect({
    ...TLS_OPTIONS,
    host,
    port,
    // Trust no certificate, so that only the key can authenticate the server.
    ca: [],
    checkServerIdentity: () => undefined,
    pskCallback: () => ({ psk: Buffer.from(key, "hex"), identity: "kvorum" }),
  });
  socket.setTimeout(LINK_CONNECT_TIMEOUT_MS, () => socket.destroy(new Error("timed out")));
  try {
    await once(socket, "secureConnect");
  } catch (error) {
    throw new KvorumError(
      "unavailable",
      `cannot connect to ${formatAddress(host, port)}: ${getErrorMessage(error)}; ` +
        "the firewall must allow TCP ports 32768-60999 between nodes",
    );
  }
  socket.setTimeout(0);
  return new ArchiveLink(socket);
}
