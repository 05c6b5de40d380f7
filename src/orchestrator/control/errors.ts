import { type ErrorCode, KvorumError } from "../../lib/util/errors.ts";

/** An API error with the same status and message as Docker's. */
export class SwarmApiError extends KvorumError {
  override readonly name = "SwarmApiError";
  readonly status: number;

  constructor(status: number, message: string) {
    super(CODES[status] ?? "internal", message);
    this.status = status;
  }
}

const CODES: Readonly<Record<number, ErrorCode>> = {
  400: "bad-request",
  403: "permission-denied",
  404: "not-found",
  409: "conflict",
  413: "too-large",
  503: "unavailable",
};

/** Maps the gRPC codes of SwarmKit errors to the HTTP statuses that Docker returns for them. */
const GRPC_STATUSES = {
  InvalidArgument: 400,
  NotFound: 404,
  AlreadyExists: 409,
  PermissionDenied: 403,
  FailedPrecondition: 400,
  Unimplemented: 501,
  Unknown: 500,
} as const;

/** Creates a 400 error like those that the Docker daemon itself returns. */
export const badRequest = (message: string): SwarmApiError => new SwarmApiError(400, message);
export const notFound = (message: string): SwarmApiError => new SwarmApiError(404, message);
/** Creates a 500 error, which Docker returns for unclassified errors. */
export const internalError = (message: string): SwarmApiError => new SwarmApiError(500, message);

/** Creates an error in the format of a SwarmKit gRPC error. */
export function rpcError(code: keyof typeof GRPC_STATUSES, message: string): SwarmApiError {
  return new SwarmApiError(GRPC_STATUSES[code], `rpc error: code = ${code} desc = ${message}`);
}
export const invalidArgumentError = (message: string): SwarmApiError =>
  rpcError("InvalidArgument", message);
export const outOfSequenceError = (): SwarmApiError =>
  rpcError("Unknown", "update out of sequence");
