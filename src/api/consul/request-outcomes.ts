// Counts the requests that fail or are slow through no fault of their caller.

import {
  type ErrorCode,
  isCancellation,
  KvorumError,
  UPGRADE_REQUIRED_DETAIL,
} from "../../lib/util/errors.ts";
import { type RequestFault, SLOW_OPERATION_MS } from "../../model/index.ts";
import type { HttpContext } from "./context.ts";
import { ClientLimitError } from "./errors.ts";
import type { HttpApiRequest } from "./request.ts";

/**
 * The status does not tell whose fault an error is, because Consul responds with 500 to many
 * invalid requests. A missing leader and a full store are problems of their own.
 */
const FAULT_BY_ERROR_CODE: Readonly<Partial<Record<ErrorCode, RequestFault>>> = {
  timeout: "errors",
  unavailable: "errors",
  disk: "errors",
  corrupt: "errors",
  "too-many-requests": "overload",
};

const BLOCKING_PARAMETERS: ReadonlySet<string> = new Set(["index", "hash"]);

/**
 * Records the outcome of a request for keys, sessions or discovery. Skips blocking queries, and
 * requests for another datacenter.
 */
export function recordOutcome(
  call: HttpApiRequest,
  startedAt: number,
  { outcomes, routeContext }: HttpContext,
): void {
  const { query, error, bodyReceivedAt = startedAt } = call;
  if (outcomes === undefined || query.hasAny(BLOCKING_PARAMETERS)) return;
  // An upload that the client has abandoned says nothing about the agent.
  if (error !== undefined && call.source.request?.complete === false) return;
  const datacenter = query.get("dc");
  if (datacenter !== "" && datacenter !== routeContext.config.datacenter) return;
  if (error === undefined || isCancellation(error)) {
    const latencyMs = routeContext.platform.clock.now() - bodyReceivedAt;
    outcomes.record(latencyMs >= SLOW_OPERATION_MS ? "slow" : undefined);
    return;
  }
  const fault = classifyError(error);
  if (fault !== undefined) outcomes.record(fault);
}

function classifyError(error: unknown): RequestFault | undefined {
  if (!(error instanceof KvorumError)) return "errors";
  if (error instanceof ClientLimitError || error.detail === UPGRADE_REQUIRED_DETAIL)
    return undefined;
  return FAULT_BY_ERROR_CODE[error.code];
}
