import { STATUS_CODES } from "node:http";
import { type ClientHttp2Stream, connect, constants } from "node:http2";
import type { Socket } from "node:net";
import { ByteCollector } from "../../util/byte-collector.ts";
import { quoteGoString } from "../../util/encoding/go-quote.ts";
import { DialError, type DialTimeoutOptions } from "../dial/index.ts";
import { realClock } from "../time/clock.ts";
import { Deadline } from "../time/deadline.ts";
import { parseGoAddress } from "./go-address.ts";
import type { GrpcClient, GrpcRequest, GrpcResponse } from "./host-interfaces.ts";
import { dialInNamespace, dialTlsInNamespace } from "./namespace-dial.ts";

/** Maximum size of a received message. Same as grpc-go, whose error message includes the number. */
const GRPC_REPLY_MAX_BYTES = 4 * 1024 * 1024;
/** The gRPC status codes that this client reports. */
const GRPC_STATUS = {
  cancelled: 1,
  unknown: 2,
  deadlineExceeded: 4,
  permissionDenied: 7,
  resourceExhausted: 8,
  unimplemented: 12,
  internal: 13,
  unavailable: 14,
  unauthenticated: 16,
} as const;

/** The data received on one HTTP/2 stream. */
interface RawGrpcResponse {
  readonly headers: Readonly<Record<string, unknown>>;
  /** `undefined` if the stream ended without trailers. */
  readonly trailers: Readonly<Record<string, unknown>> | undefined;
  /** Whether the stream ended with its HEADERS frame. */
  readonly headersOnly: boolean;
  readonly body: Buffer;
}

/** The standard mapping from HTTP status codes to gRPC status codes. */
const BY_HTTP_STATUS: Readonly<Record<number, number>> = {
  400: GRPC_STATUS.internal,
  401: GRPC_STATUS.unauthenticated,
  403: GRPC_STATUS.permissionDenied,
  404: GRPC_STATUS.unimplemented,
  429: GRPC_STATUS.unavailable,
  502: GRPC_STATUS.unavailable,
  503: GRPC_STATUS.unavailable,
  504: GRPC_STATUS.unavailable,
};

/**
 * Names and gRPC status codes of HTTP/2 errors, indexed by error code (RFC 9113 §7; gRPC's
 * PROTOCOL-HTTP2).
 */
const RESETS: readonly (readonly [name: string, code: number])[] = [
  ["NO_ERROR", GRPC_STATUS.internal],
  ["PROTOCOL_ERROR", GRPC_STATUS.internal],
  ["INTERNAL_ERROR", GRPC_STATUS.internal],
  ["FLOW_CONTROL_ERROR", GRPC_STATUS.resourceExhausted],
  ["SETTINGS_TIMEOUT", GRPC_STATUS.internal],
  ["STREAM_CLOSED", GRPC_STATUS.internal],
  ["FRAME_SIZE_ERROR", GRPC_STATUS.internal],
  ["REFUSED_STREAM", GRPC_STATUS.unavailable],
  ["CANCEL", GRPC_STATUS.cancelled],
  ["COMPRESSION_ERROR", GRPC_STATUS.internal],
  ["CONNECT_ERROR", GRPC_STATUS.internal],
  ["ENHANCE_YOUR_CALM", GRPC_STATUS.resourceExhausted],
  ["INADEQUATE_SECURITY", GRPC_STATUS.permissionDenied],
  ["HTTP_1_1_REQUIRED", GRPC_STATUS.internal],
];

const DEADLINE_EXCEEDED = createGrpcFailure(
  GRPC_STATUS.deadlineExceeded,
  "context deadline exceeded",
);

/** A gRPC client that opens one HTTP/2 connection per call. See gRPC's PROTOCOL-HTTP2. */
export class RealGrpcClient implements GrpcClient {
  async call(request: GrpcRequest): Promise<GrpcResponse> {
    using deadline = new Deadline(realClock, request.timeoutMs, request.signal);
    try {
      return await exchange(
        await openConnection(request, { timeoutMs: request.timeoutMs, signal: deadline.signal }),
        request,
        deadline.signal,
      );
    } catch (error) {
      if (deadline.signal.aborted) return DEADLINE_EXCEEDED;
      if (!(error instanceof DialError)) throw error;
      const step =
        error.phase === "dial" ? "Error while dialing " : "authentication handshake failed: ";
      return createGrpcFailure(
        GRPC_STATUS.unavailable,
        `connection error: desc = "transport: ${step}${error.message}"`,
      );
    }
  }
}

async function openConnection(
  { target, tls, skipVerify, identity, namespace }: GrpcRequest,
  limits: DialTimeoutOptions,
): Promise<Socket> {
  // Unix socket targets are not supported. A gRPC check treats everything after the first slash in
  // its target as the service name, so the socket path is lost.
  if (target.startsWith("unix:")) throw new DialError("dial", "dial unix: missing address");
  const address = parseGoAddress(target);
  if (typeof address === "string") throw new DialError("dial", address);
  return tls
    ? dialTlsInNamespace({ ...address, namespace, identity, skipVerify, protocols: ["h2"] }, limits)
    : dialInNamespace({ ...address, namespace }, limits);
}

function exchange(
  socket: Socket,
  request: GrpcRequest,
  deadline: AbortSignal,
): Promise<GrpcResponse> {
  return new Promise((resolve) => {
    let hasSettings = false;
    const finish = (response: GrpcResponse): void => {
      deadline.removeEventListener("abort", onDeadline);
      session.destroy();
      socket.destroy();
      resolve(response);
    };
    const onDeadline = (): void => finish(DEADLINE_EXCEEDED);
    const lost = (): void =>
      finish(
        createGrpcFailure(
          GRPC_STATUS.unavailable,
          hasSettings ? "transport is closing" : "connection closed",
        ),
      );
    // Register this listener first, so that it runs before the HTTP/2 session reports the stream as
    // canceled.
    socket.once("close", lost);
    const session = connect(`${request.tls ? "https" : "http"}://host`, {
      createConnection: () => socket,
    });
    session.once("remoteSettings", () => {
      hasSettings = true;
    });
    session.on("error", lost);
    session.on("close", lost);
    deadline.addEventListener("abort", onDeadline);
    const reset = (error: number): void =>
      hasSettings ? finish(createStreamResetResponse(error)) : lost();
    collectResponse(session.request(buildHeaders(request)), { finish, lost, reset }).end(
      frameMessage(request.message),
    );
  });
}

function buildHeaders({ target, method, timeoutMs }: GrpcRequest): Record<string, string> {
  return {
    [constants.HTTP2_HEADER_METHOD]: "POST",
    [constants.HTTP2_HEADER_AUTHORITY]: target,
    [constants.HTTP2_HEADER_PATH]: method,
    "content-type": "application/grpc",
    te: "trailers",
    "user-agent": "kvorum",
    "grpc-timeout": `${Math.max(1, Math.trunc(timeoutMs))}m`,
  };
}

/** Callbacks for the ways in which a stream can end. */
interface StreamCallbacks {
  finish(response: GrpcResponse): void;
  lost(): void;
  reset(error: number): void;
}

/** Collects the stream's response and reports it when the stream closes. */
function collectResponse(
  stream: ClientHttp2Stream,
  { finish, lost, reset }: StreamCallbacks,
): ClientHttp2Stream {
  const body = new ByteCollector();
  let headers: Readonly<Record<string, unknown>> | undefined;
  let trailers: Readonly<Record<string, unknown>> | undefined;
  let headersOnly = false;
  const buildResponse = (): GrpcResponse =>
    parseGrpcResponse({ headers: headers ?? {}, trailers, headersOnly, body: body.take() });
  stream.on("response", (received, flags) => {
    headers = { ...received };
    headersOnly = (flags & constants.NGHTTP2_FLAG_END_STREAM) !== 0;
  });
  stream.on("trailers", (received) => {
    trailers = { ...received };
  });
  stream.on("data", (chunk: Buffer) => {
    body.add(chunk);
    // Stop reading as soon as the response exceeds the size limit.
    if (body.size > GRPC_REPLY_MAX_BYTES + 5) finish(buildResponse());
  });
  stream.on("error", () => undefined); // The `close` handler below reports the error.
  stream.on("close", () => {
    if (stream.rstCode !== constants.NGHTTP2_NO_ERROR) reset(stream.rstCode);
    else if (headers === undefined) lost();
    else finish(buildResponse());
  });
  return stream;
}

/** Prefixes a message with the compression flag (0) and its four-byte length. */
function frameMessage(message: Uint8Array): Buffer {
  const head = Buffer.alloc(5);
  head.writeUInt32BE(message.length, 1);
  return Buffer.concat([head, message]);
}

/** Interprets a complete response as grpc-go does in the health checks of Consul 1.8.7. */
function parseGrpcResponse({
  headers,
  trailers,
  headersOnly,
  body,
}: RawGrpcResponse): GrpcResponse {
  const type = headers["content-type"];
  if (!/^application\/grpc($|[+;])/i.test(String(type ?? "")))
    return createNonGrpcFailure(Number(headers[":status"] ?? 0), type);
  const message = extractMessage(body);
  if (message !== undefined && "code" in message) return message;
  if (trailers === undefined && !headersOnly)
    return createInternalFailure("server closed the stream without sending trailers");
  const status = { ...headers, ...trailers };
  const statusText = String(status["grpc-status"] ?? GRPC_STATUS.unknown);
  if (!/^[+-]?\d+$/.test(statusText))
    return createInternalFailure(
      `transport: malformed grpc-status: strconv.Atoi: parsing ${quoteGoString(statusText)}: invalid syntax`,
    );
  return {
    code: Number(statusText),
    message: percentDecode(String(status["grpc-message"] ?? "")),
    reply: Number(statusText) === 0 ? message?.reply : undefined,
  };
}

/** Returns the result that grpc-go reports when the peer resets the stream. */
function createStreamResetResponse(error: number): GrpcResponse {
  const [name, code] = RESETS[error] ?? [
    `unknown error code 0x${error.toString(16)}`,
    GRPC_STATUS.unknown,
  ];
  return createGrpcFailure(code, `stream terminated by RST_STREAM with error code: ${name}`);
}

function createGrpcFailure(code: number, message: string): GrpcResponse {
  return { code, message, reply: undefined };
}

function createInternalFailure(message: string): GrpcResponse {
  return createGrpcFailure(GRPC_STATUS.internal, message);
}

function createNonGrpcFailure(status: number, type: unknown): GrpcResponse {
  const detail =
    type === undefined
      ? "missing content-type field"
      : `received the unexpected content-type ${quoteGoString(String(type))}`;
  return createGrpcFailure(
    BY_HTTP_STATUS[status] ?? GRPC_STATUS.unknown,
    `${STATUS_CODES[status] ?? ""}: HTTP status code ${status}; transport: ${detail}`,
  );
}

/**
 * Extracts the single message from a body: a compression flag byte, a four-byte length, then the
 * payload.
 */
function extractMessage(body: Buffer): GrpcResponse | { readonly reply: Buffer } | undefined {
  if (body.length === 0) return undefined;
  if (body.length < 5) return createInternalFailure("unexpected EOF");
  const length = body.readUInt32BE(1);
  if (length > GRPC_REPLY_MAX_BYTES)
    return createGrpcFailure(
      GRPC_STATUS.resourceExhausted,
      `grpc: received message larger than max (${length} vs. ${GRPC_REPLY_MAX_BYTES})`,
    );
  if (body.length < 5 + length) return createInternalFailure("unexpected EOF");
  if (body[0] !== 0)
    return createInternalFailure("grpc: compressed flag set with identity or empty encoding");
  if (body.length > 5 + length)
    return createGrpcFailure(
      GRPC_STATUS.unknown,
      "grpc: client streaming protocol violation: get <nil>, want <EOF>",
    );
  return { reply: body.subarray(5) };
}

/** Decodes valid percent escapes and leaves all other text unchanged. */
function percentDecode(text: string): string {
  const bytes = text.replace(/%([0-9a-fA-F]{2})/g, (_, hex: string) =>
    String.fromCharCode(Number.parseInt(hex, 16)),
  );
  return Buffer.from(bytes, "latin1").toString("utf8");
}
