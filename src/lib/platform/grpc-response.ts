import { STATUS_CODES } from "node:http";
import { goQuote } from "../util/go-quote.ts";
import type { GrpcResponse } from "./host-interfaces.ts";
import { GRPC_REPLY_MAX_BYTES } from "./limits.ts";

/** The gRPC status codes that this client reports. */
export const GRPC = {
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
export interface GrpcExchange {
  readonly headers: Readonly<Record<string, unknown>>;
  /** `undefined` if the stream ended without trailers. */
  readonly trailers: Readonly<Record<string, unknown>> | undefined;
  /** Whether the stream ended with its HEADERS frame. */
  readonly headersOnly: boolean;
  readonly body: Buffer;
}

/** The standard mapping from HTTP status codes to gRPC status codes. */
const BY_HTTP_STATUS: Readonly<Record<number, number>> = {
  400: GRPC.internal,
  401: GRPC.unauthenticated,
  403: GRPC.permissionDenied,
  404: GRPC.unimplemented,
  429: GRPC.unavailable,
  502: GRPC.unavailable,
  503: GRPC.unavailable,
  504: GRPC.unavailable,
};

/**
 * Names and gRPC status codes of HTTP/2 errors, indexed by error code (RFC 9113 §7; gRPC's
 * PROTOCOL-HTTP2).
 */
const RESETS: readonly (readonly [name: string, code: number])[] = [
  ["NO_ERROR", GRPC.internal],
  ["PROTOCOL_ERROR", GRPC.internal],
  ["INTERNAL_ERROR", GRPC.internal],
  ["FLOW_CONTROL_ERROR", GRPC.resourceExhausted],
  ["SETTINGS_TIMEOUT", GRPC.internal],
  ["STREAM_CLOSED", GRPC.internal],
  ["FRAME_SIZE_ERROR", GRPC.internal],
  ["REFUSED_STREAM", GRPC.unavailable],
  ["CANCEL", GRPC.cancelled],
  ["COMPRESSION_ERROR", GRPC.internal],
  ["CONNECT_ERROR", GRPC.internal],
  ["ENHANCE_YOUR_CALM", GRPC.resourceExhausted],
  ["INADEQUATE_SECURITY", GRPC.permissionDenied],
  ["HTTP_1_1_REQUIRED", GRPC.internal],
];

/** Interprets a complete response as grpc-go does in the health checks of Consul 1.8.7. */
export function parseGrpcResponse({
  headers,
  trailers,
  headersOnly,
  body,
}: GrpcExchange): GrpcResponse {
  const type = headers["content-type"];
  if (!/^application\/grpc($|[+;])/i.test(String(type ?? "")))
    return createGrpcFailure(...describeNonGrpcResponse(Number(headers[":status"] ?? 0), type));
  const message = extractMessage(body);
  if (message !== undefined && "code" in message) return message;
  if (trailers === undefined && !headersOnly)
    return createGrpcFailure(GRPC.internal, "server closed the stream without sending trailers");
  const status = { ...headers, ...trailers };
  const statusText = String(status["grpc-status"] ?? GRPC.unknown);
  if (!/^[+-]?\d+$/.test(statusText))
    return createGrpcFailure(
      GRPC.internal,
      `transport: malformed grpc-status: strconv.Atoi: parsing ${goQuote(statusText)}: invalid syntax`,
    );
  return {
    code: Number(statusText),
    message: percentDecode(String(status["grpc-message"] ?? "")),
    reply: Number(statusText) === 0 ? message?.reply : undefined,
  };
}

/** Returns the result that grpc-go reports when the peer resets the stream. */
export function createResetResponse(error: number): GrpcResponse {
  const [name, code] = RESETS[error] ?? [
    `unknown error code 0x${error.toString(16)}`,
    GRPC.unknown,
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
      : `received the unexpected content-type ${goQuote(String(type))}`;
  return [
    BY_HTTP_STATUS[status] ?? GRPC.unknown,
    `${STATUS_CODES[status] ?? ""}: HTTP status code ${status}; transport: ${detail}`,
  ];
}

/**
 * Extracts the single message from a body: a compression flag byte, a four-byte length, then the
 * payload.
 */
function extractMessage(body: Buffer): GrpcResponse | { readonly reply: Buffer } | undefined {
  if (body.length === 0) return undefined;
  if (body.length < 5) return createGrpcFailure(GRPC.internal, "unexpected EOF");
  const length = body.readUInt32BE(1);
  if (length > GRPC_REPLY_MAX_BYTES)
    return createGrpcFailure(
      GRPC.resourceExhausted,
      `grpc: received message larger than max (${length} vs. ${GRPC_REPLY_MAX_BYTES})`,
    );
  if (body.length < 5 + length) return createGrpcFailure(GRPC.internal, "unexpected EOF");
  if (body[0] !== 0)
    return createGrpcFailure(
      GRPC.internal,
      "grpc: compressed flag set with identity or empty encoding",
    );
  if (body.length > 5 + length)
    return createGrpcFailure(
      GRPC.unknown,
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
