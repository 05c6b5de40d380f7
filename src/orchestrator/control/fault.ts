import { type ErrorCode, KvorumError } from "../../lib/util/errors.ts";

/** A request that is refused, with the status and the very words of Docker's API. */
export class EngineFault extends KvorumError {
  override readonly name = "EngineFault";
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

/** Codes of gRPC, as SwarmKit's refusals carry them through Docker's API, each with the status that Docker gives it. */
const RPC = {
  InvalidArgument: 400,
  NotFound: 404,
  AlreadyExists: 409,
  PermissionDenied: 403,
  FailedPrecondition: 400,
  Unimplemented: 501,
  Unknown: 500,
} as const;

/** What the daemon itself refuses. */
export const badRequest = (message: string): EngineFault => new EngineFault(400, message);
export const notFound = (message: string): EngineFault => new EngineFault(404, message);
/** Where the daemon gives its error no kind. */
export const failure = (message: string): EngineFault => new EngineFault(500, message);

/** What SwarmKit refuses. */
export function refusal(code: keyof typeof RPC, message: string): EngineFault {
  return new EngineFault(RPC[code], `rpc error: code = ${code} desc = ${message}`);
}
export const invalid = (message: string): EngineFault => refusal("InvalidArgument", message);
export const outOfSequence = (): EngineFault => refusal("Unknown", "update out of sequence");
