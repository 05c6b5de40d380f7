import {
  ControlError,
  type ControlErrorCode,
  type EngineResponse,
} from "../../../../model/workload/index.ts";

/**
 * An error for a Docker request whose HTTP status does not correspond to any `ControlErrorCode`.
 */
export class SwarmApiError extends Error {
  override readonly name = "SwarmApiError";
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

/** Creates a 500 error, which Docker returns for unclassified errors. */
export const createInternalServerError = (message: string): SwarmApiError =>
  new SwarmApiError(500, message);

/**
 * Maps each error code to Docker's HTTP status and, for errors that originate in SwarmKit, to the
 * gRPC code.
 */
const DOCKER_ERRORS: Readonly<Record<ControlErrorCode, readonly [status: number, grpc?: string]>> =
  {
    "bad-request": [400],
    "invalid-spec": [400, "InvalidArgument"],
    "unusable-spec": [500, "Unknown"],
    unresolved: [500],
    unsupported: [501, "Unimplemented"],
    "not-found": [404],
    "slot-not-found": [404, "NotFound"],
    "already-exists": [409, "AlreadyExists"],
    "network-exists": [409],
    reserved: [403],
    "not-owner": [409],
    "failed-precondition": [400, "FailedPrecondition"],
    "rotation-in-progress": [500, "FailedPrecondition"],
    "out-of-sequence": [500, "Unknown"],
    initializing: [500, "Unknown"],
    preparing: [500, "Unknown"],
  };

/** Converts a rejected request to Docker's error response. Rethrows any other error. */
export function toDockerErrorResponse(error: unknown): EngineResponse {
  if (error instanceof SwarmApiError)
    return { status: error.status, body: { message: error.message } };
  if (!(error instanceof ControlError)) throw error;
  const [status, grpc] = DOCKER_ERRORS[error.failure.code] ?? [500];
  const prefix = grpc === undefined ? "" : `rpc error: code = ${grpc} desc = `;
  return { status, body: { message: `${prefix}${error.message}` } };
}
