// Counts the requests that fail or are slow through no fault of their caller.

import { isCancellation } from "../../lib/util/errors.ts";
import { classifyRequestError, SLOW_OPERATION_MS } from "../../model/index.ts";
import type { HttpContext } from "./context.ts";
import { ClientLimitError } from "./errors.ts";
import type { HttpApiRequest } from "./request.ts";
import type { Route } from "./route.ts";

const BLOCKING_PARAMETERS: ReadonlySet<string> = new Set(["index", "hash"]);

/**
 * Records the outcome of a request for keys, sessions or discovery. Skips blocking queries,
 * requests for another datacenter, and routes that may take long, such as snapshots and logs.
 */
export function recordOutcome(
  route: Route | undefined,
  call: HttpApiRequest,
  startedAt: number,
  { outcomes, routeContext }: HttpContext,
): void {
  const { query, error, bodyReceivedAt = startedAt } = call;
  const requestKind = route?.requestKind;
  if (outcomes === undefined || requestKind === undefined) return;
  if (query.hasAny(BLOCKING_PARAMETERS)) return;
  // An upload that the client has abandoned says nothing about the agent.
  if (error !== undefined && call.source.request?.complete === false) return;
  const datacenter = query.get("dc");
  if (datacenter !== "" && datacenter !== routeContext.config.datacenter) return;
  if (error === undefined || isCancellation(error)) {
    const latencyMs = routeContext.platform.clock.now() - bodyReceivedAt;
    outcomes.record(requestKind, latencyMs >= SLOW_OPERATION_MS ? { kind: "slow" } : undefined);
    return;
  }
  const fault = error instanceof ClientLimitError ? undefined : classifyRequestError(error);
  if (fault !== undefined) outcomes.record(requestKind, fault);
}
