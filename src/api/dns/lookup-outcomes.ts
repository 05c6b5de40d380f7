// Counts the lookups on the servers that fail or are slow through no fault of the DNS client.

import type { Clock } from "../../lib/platform/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import {
  classifyRequestError,
  type RequestFault,
  type RequestOutcomes,
  SLOW_OPERATION_MS,
} from "../../model/index.ts";
import type { CatalogLookup } from "./lookups.ts";
import type { DnsIdentity } from "./settings.ts";

interface LookupOutcomeOptions {
  readonly identity: DnsIdentity;
  readonly clock: Pick<Clock, "now">;
  readonly outcomes?: RequestOutcomes | undefined;
}

const SLOW_LOOKUP: RequestFault = { kind: "slow", detail: "DNS lookup" };

/** Records how a lookup ends. Skips external names and other datacenters. */
export function recordLookupOutcome(
  lookup: CatalogLookup,
  pending: Promise<unknown>,
  { identity, clock, outcomes }: LookupOutcomeOptions,
): void {
  if (outcomes === undefined || lookup.kind === "elsewhere") return;
  if (lookup.kind !== "reverse" && lookup.datacenter !== identity.datacenter) return;
  const startedAt = clock.now();
  pending.then(
    () => outcomes.record(clock.now() - startedAt >= SLOW_OPERATION_MS ? SLOW_LOOKUP : undefined),
    (error: unknown) => {
      const fault = classifyLookupError(error);
      if (fault) outcomes.record({ kind: fault.kind, detail: `DNS lookup: ${fault.detail}` });
    },
  );
}

/** Counts a denial too, because a DNS lookup uses the agent's token. */
function classifyLookupError(error: unknown): RequestFault | undefined {
  const isDenied = error instanceof KvorumError && error.code === "permission-denied";
  return isDenied ? { kind: "errors", detail: error.message } : classifyRequestError(error);
}
