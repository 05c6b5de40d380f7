import { type ErrorCode, KvorumError, messageOf } from "../../lib/util/errors.ts";
import type { EngineResponse } from "../../model/index.ts";
import { refusal } from "./answer.ts";

const STATUS: Partial<Record<ErrorCode, number>> = {
  "bad-request": 400,
  "permission-denied": 403,
  "not-found": 404,
  conflict: 409,
  "too-large": 413,
  "too-many-requests": 429,
  "rate-limited": 429,
  unavailable: 503,
};

const NO_LEADER =
  "rpc error: code = Unknown desc = The swarm does not have a leader. It's possible that too few managers are online. Make sure more than half of the managers are online.";

/** What a client is told when there is no answer. */
export function faultAnswer(error: unknown): EngineResponse {
  if (!(error instanceof KvorumError)) return refusal(500, messageOf(error));
  if (error.code === "no-leader" || error.code === "not-leader") return refusal(500, NO_LEADER);
  const missing = error.code === "permission-denied" && error.detail !== "" ? ` (missing ${error.detail})` : "";
  return refusal(STATUS[error.code] ?? 500, `${error.message}${missing}`);
}
