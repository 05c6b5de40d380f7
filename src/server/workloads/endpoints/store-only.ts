import { sleepUnlessAborted } from "../../../lib/platform/index.ts";
import { IDLE_USAGE_INTERVAL_MS, USAGE_REQUEST_EVENT } from "../../../model/index.ts";
import type { EngineResponse } from "../../../model/workload/index.ts";
import type { ServerContext } from "../../context.ts";
import { FIRST_SAMPLE_POLL_INTERVAL_MS, FIRST_SAMPLE_TIMEOUT_MS } from "../../limits.ts";
import { areWorkloadsActive } from "../activation.ts";
import type { OrchestratorService } from "../orchestrator-service.ts";

/** Reports whether a response gives the caller a join token, which needs the join port. */
export function revealsJoinToken(
  context: ServerContext,
  { body }: EngineResponse,
  token: string,
): boolean {
  const hasTokens = typeof body === "object" && body !== null && "JoinTokens" in body;
  return hasTokens && isOperator(context, token, "write");
}

/**
 * Asks the agents of a store-only cluster for one usage sample, and waits for it, unless all have a
 * recent one. Like listing the nodes, this requires `operator:read`.
 */
export async function requestSamples(
  context: ServerContext,
  orchestrator: OrchestratorService | undefined,
  token: string,
): Promise<void> {
  const { state, usage, members, pools } = context;
  const { clock } = context.platform;
  if (orchestrator?.activate === undefined || areWorkloadsActive(state.workloads.view())) return;
  const hasRecentSample = (name: string): boolean =>
    (usage.getNodeSample(name)?.ageMs ?? Number.POSITIVE_INFINITY) < IDLE_USAGE_INTERVAL_MS;
  const isSampled = (): boolean =>
    members.members().every(({ name, status }) => status !== "alive" || hasRecentSample(name));
  if (!isOperator(context, token, "read") || isSampled()) return;
  if (clock.now() >= usage.requestDeadline) {
    usage.requestDeadline = clock.now() + FIRST_SAMPLE_TIMEOUT_MS;
    pools.fireEvent(USAGE_REQUEST_EVENT, new Uint8Array());
  }
  const deadline = usage.requestDeadline;
  while (clock.now() < deadline && !isSampled())
    await sleepUnlessAborted(clock, FIRST_SAMPLE_POLL_INTERVAL_MS);
}

function isOperator({ access }: ServerContext, token: string, level: "read" | "write"): boolean {
  const authorizer = access.settings.enabled ? access.tokens.authorizer(token) : undefined;
  return authorizer?.allowsGlobal("operator", level) !== false;
}
