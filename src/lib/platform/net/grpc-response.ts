import { STATUS_CODES } from "node:http";
import { quoteGoString } from "../../util/encoding/go-quote.ts";
import { GRPC_REPLY_MAX_BYTES } from "../limits.ts";
import type { GrpcResponse } from "./host-interfaces.ts";

/** The gRPC status codes that this client reports. */
export const GRPC_STATUS = {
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
export interface RawGrpcResponse {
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

/** Interprets a complete response as grpc-go does in the health checks of Consul 1.8.7. */
export function parseGrpcResponse({
  headers,
  trailers,
  headersOnly,
  body,
}: RawGrpcResponse): GrpcResponse {
  const type = headers["content-type"];
  if (!/^application\/grpc($|[+;])/i.test(String(type ?? "")))
    return createGrpcFailure(...describeNonGrpcResponse(Number(headers[":status"] ?? 0), type));
  const message = extractMessage(body);
  if (message !== undefined && "code" in message) return message;
  if (trailers === undefined && !headersOnly)
    return createGrpcFailure(
      GRPC_STATUS.internal,
      "server closed the stream without sending trailers",
    );
  const status = { ...headers, ...trailers };
  const statusText = String(status["grpc-status"] ?? GRPC_STATUS.unknown);
  if (!/^[+-]?\d+$/.test(statusText))
    return createGrpcFailure(
      GRPC_STATUS.internal,
      `transport: malformed grpc-status: strconv.Atoi: parsing ${quoteGoString(statusText)}: invalid syntax`,
    );
  return {
    code: Number(statusText),
    message: percentDecode(String(status["grpc-message"] ?? "")),
    reply: Number(statusText) === 0 ? message?.reply : undefined,
  };
}

/** Returns the result that grpc-go reports when the peer resets the stream. */
export function createStreamResetResponse(error: number): GrpcResponse {
  const [name, code] = RESETS[error] ?? [
    `unknown error code 0x${error.toString(16)}`,
    GRPC_STATUS.unknown,
  ];
  return createGrpcFailure(code, `stream terminated by RST_STREAM with error code: ${name}`);
}

export function createGrpcFailure(code: number, message: string): GrpcResponse {
  return { code, message, reply: undefined };
}

function describeNonGrpcResponse(status: number, type: unknown): [code: number, message: string] {
  const detail =
    type === undefined
      ? "missing content-type field"
      : `received the unexpected content-type ${quoteGoString(String(type))}`;
  return [
    BY_HTTP_STATUS[status] ?? GRPC_STATUS.unknown,
    `${STATUS_CODES[status] ?? ""}: HTTP status code ${status}; transport: ${detail}`,
  ];
}

/**
 * Extracts the single message from a body: a compression flag byte, a four-byte length, then the
 * payload.
 */
function extractMessage(body: Buffer): GrpcResponse | { readonly reply: Buffer } | undefined {
  if (body.length === 0) return undefined;
  if (body.length < 5) return createGrpcFailure(GRPC_STATUS.internal, "unexpected EOF");
  const length = body.readUInt32BE(1);
  if (length > GRPC_REPLY_MAX_BYTES)
    return createGrpcFailure(
      GRPC_STATUS.resourceExhausted,
      `grpc: received message larger than max (${length} vs. ${GRPC_REPLY_MAX_BYTES})`,
    );
  if (body.length < 5 + length) return createGrpcFailure(GRPC_STATUS.internal, "unexpected EOF");
  if (body[0] !== 0)
    return createGrpcFailure(
      GRPC_STATUS.internal,
      "grpc: compressed flag set with identity or empty encoding",
    );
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
