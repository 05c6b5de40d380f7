import { type ClientHttp2Stream, connect, constants } from "node:http2";
import type { Socket } from "node:net";
import { ByteCollector } from "../../util/byte-collector.ts";
import { DialError, type DialTimeoutOptions } from "../dial/index.ts";
import { GRPC_REPLY_MAX_BYTES } from "../limits.ts";
import { realClock } from "../time/clock.ts";
import { Deadline } from "../time/deadline.ts";
import { parseGoAddress } from "./go-address.ts";
import {
  createGrpcFailure,
  createStreamResetResponse,
  GRPC_STATUS,
  parseGrpcResponse,
} from "./grpc-response.ts";
import type { GrpcClient, GrpcRequest, GrpcResponse } from "./host-interfaces.ts";
import { dialInNamespace, dialTlsInNamespace } from "./namespace-dial.ts";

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
