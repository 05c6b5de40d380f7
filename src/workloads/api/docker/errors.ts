import { type ErrorCode, getErrorMessage, KvorumError } from "../../../lib/util/errors.ts";
import type { EngineResponse } from "../../../model/workload/index.ts";
import { createEngineApiError } from "./response.ts";

const STATUS: Partial<Record<ErrorCode, number>> = {
  "bad-request": 400,
  "permission-denied": 403,
  "not-found": 404,
  conflict: 409,
  "too-large": 413,
  "too-many-requests": 429,
  "rate-limited": 429,
  unavailable: 503,
  quota: 507,
};

const NO_LEADER =
  "rpc error: code = Unknown desc = The swarm does not have a leader. It's possible that too few managers are online. Make sure more than half of the managers are online.";

/** Converts an error to an Engine API error response. */
export function toEngineErrorResponse(error: unknown): EngineResponse {
  if (!(error instanceof KvorumError)) return createEngineApiError(500, getErrorMessage(error));
  if (error.code === "no-leader" || error.code === "not-leader")
    return createEngineApiError(500, NO_LEADER);
  const missing =
    error.code === "permission-denied" && error.detail !== "" ? ` (missing ${error.detail})` : "";
  return createEngineApiError(STATUS[error.code] ?? 500, `${error.message}${missing}`);
}
