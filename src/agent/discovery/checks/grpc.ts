import type { GrpcClient, GrpcRequest } from "../../../lib/platform/index.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import { NETWORK_CHECK_TIMEOUT_MS } from "../limits.ts";
import type { CheckProbe } from "./types.ts";

const METHOD = "/grpc.health.v1.Health/Check";
const SERVING = 1;
const INTERNAL = 13;
/** The gRPC status code names, indexed by code. */
const CODES =
  "OK Canceled Unknown InvalidArgument DeadlineExceeded NotFound AlreadyExists PermissionDenied ResourceExhausted FailedPrecondition Aborted OutOfRange Unimplemented Internal Unavailable DataLoss Unauthenticated".split(
    " ",
  );

/** Runs a gRPC check, which uses version 1 of the gRPC health checking protocol. */
export const runGrpcCheck: CheckProbe = async ({ definition }, { grpc, identity }, signal) => {
  if (grpc === undefined)
    throw new KvorumError("unavailable", "gRPC checks are not supported on this agent");
  const [target = "", ...service] = definition.grpc.split("/");
  const failure = await checkGrpcHealth(grpc, service.join("/"), {
    target,
    tls: definition.grpcUseTls,
    skipVerify: definition.tlsSkipVerify,
    identity,
    timeoutMs: definition.timeoutMs > 0 ? definition.timeoutMs : NETWORK_CHECK_TIMEOUT_MS,
    signal,
  });
  if (failure !== undefined) return { status: "critical", output: failure };
  return { status: "passing", output: `gRPC check ${definition.grpc}: success` };
};

/** Returns why a gRPC service is unhealthy, or `undefined` if it is serving. */
export async function checkGrpcHealth(
  grpc: GrpcClient,
  service: string,
  request: Omit<GrpcRequest, "method" | "message">,
): Promise<string | undefined> {
  const { code, message, reply } = await grpc.call({
    ...request,
    method: METHOD,
    message: encodeHealthCheckRequest(service),
  });
  if (code !== 0) return formatRpcError(code, message);
  if (reply === undefined) return "EOF";
  const state = decodeHealthCheckStatus(reply);
  if (typeof state === "string")
    return formatRpcError(INTERNAL, `grpc: failed to unmarshal the received message ${state}`);
  return state === SERVING ? undefined : "gRPC application didn't report service healthy";
}

function formatRpcError(code: number, message: string): string {
  return `rpc error: code = ${CODES[code] ?? `Code(${code})`} desc = ${message}`;
}

/** Encodes a `HealthCheckRequest`, whose field 1 is the service name. */
export function encodeHealthCheckRequest(service: string): Uint8Array {
  const name = Buffer.from(service);
  if (name.length === 0) return new Uint8Array();
  const length: number[] = [];
  let rest = name.length;
  for (; rest >= 0x80; rest >>>= 7) length.push((rest & 0x7f) | 0x80);
  return Buffer.concat([Buffer.from([0x0a, ...length, rest]), name]);
}

/**
 * Decodes the status enum in field 1 of a `HealthCheckResponse`, which defaults to 0. Skips other
 * fields. Returns an error message if the input is malformed.
 */
export function decodeHealthCheckStatus(reply: Uint8Array): number | string {
  let state = 0;
  let at = 0;
  const varint = (): number => {
    let value = 0;
    for (let factor = 1; at < reply.length; factor *= 128) {
      const byte = reply[at++] ?? 0;
      value += (byte & 0x7f) * factor;
      if (byte < 0x80) return value;
    }
    return Number.NaN; // truncated varint
  };
  while (at < reply.length) {
    const tag = varint();
    const kind = tag % 8;
    if (kind === 0) {
      const value = varint();
      if (tag === 0x08) state = value;
      if (Number.isNaN(value)) return UNEXPECTED_EOF;
    } else if (kind === 1 || kind === 5) at += kind === 1 ? 8 : 4;
    else if (kind === 2) {
      const length = varint();
      at += length;
    } else return Number.isNaN(tag) ? UNEXPECTED_EOF : `proto: illegal wireType ${kind}`;
    if (!(at <= reply.length)) return UNEXPECTED_EOF;
  }
  return state;
}

const UNEXPECTED_EOF = "unexpected EOF";
