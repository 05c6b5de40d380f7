// Counts the lookups that fail or are slow through no fault of the DNS client.

import type { Clock } from "../../lib/platform/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import {
  classifyRequestError,
  type FetchedAnswer,
  type RequestFault,
  type RequestOutcomes,
  SLOW_OPERATION_MS,
} from "../../model/index.ts";
import type { EmptyLookupExplainer } from "./interfaces.ts";
import type { CatalogLookup } from "./lookups.ts";
import type { DnsIdentity } from "./settings.ts";

interface LookupOutcomeOptions {
  readonly identity: DnsIdentity;
  readonly clock: Pick<Clock, "now">;
  readonly outcomes?: RequestOutcomes | undefined;
  readonly explainEmptyLookup?: EmptyLookupExplainer | undefined;
}

type InternalLookup = Exclude<CatalogLookup, { kind: "elsewhere" }>;

const REQUEST_KINDS: Readonly<Record<InternalLookup["kind"], string>> = {
  instances: "DNS lookup",
  node: "DNS node lookup",
  query: "DNS query lookup",
  reverse: "DNS reverse lookup",
};

/** Records how a lookup on the servers ends. Skips other datacenters. */
export function recordRemoteLookup(
  lookup: InternalLookup,
  pending: Promise<FetchedAnswer<unknown>>,
  options: LookupOutcomeOptions,
): void {
  const { identity, clock, outcomes } = options;
  if (outcomes === undefined) return;
  if (lookup.kind !== "reverse" && lookup.datacenter !== identity.datacenter) return;
  const requestKind = REQUEST_KINDS[lookup.kind];
  const startedAt = clock.now();
  pending.then(
    (fetched) => {
      const isSlow = clock.now() - startedAt >= SLOW_OPERATION_MS;
      const denial = findDenial(lookup, fetched, options);
      outcomes.record(requestKind, denial ?? (isSlow ? { kind: "slow" } : undefined));
    },
    (error: unknown) => {
      const fault = classifyLookupError(error);
      if (fault) outcomes.record(requestKind, fault);
    },
  );
}

/** Records a lookup that has needed no other agent. */
export function recordKeptLookup(
  lookup: InternalLookup,
  answer: FetchedAnswer<unknown>,
  options: LookupOutcomeOptions,
): "denied" | "served" {
  const denial = findDenial(lookup, answer, options);
  options.outcomes?.record(REQUEST_KINDS[lookup.kind], denial);
  return denial === undefined ? "served" : "denied";
}

/** Returns a fault if the agent's own token has emptied the result. */
function findDenial(
  lookup: InternalLookup,
  { rows, meta }: FetchedAnswer<unknown>,
  { explainEmptyLookup, identity }: LookupOutcomeOptions,
): RequestFault | undefined {
  if (rows > 0 || lookup.kind === "reverse" || lookup.datacenter !== identity.datacenter)
    return undefined;
  const isFiltered = meta?.filteredByAcls === true;
  let detail: string | undefined;
  if (lookup.kind === "node")
    detail = explainEmptyLookup?.({ resource: "node", name: lookup.node, isFiltered });
  if (lookup.kind === "instances")
    detail = explainEmptyLookup?.({ resource: "service", name: lookup.service, isFiltered });
  return detail === undefined ? undefined : { kind: "errors", detail };
}

/** Counts a denial too, because a DNS lookup uses the agent's token. */
function classifyLookupError(error: unknown): RequestFault | undefined {
  const isDenied = error instanceof KvorumError && error.code === "permission-denied";
  if (!isDenied) return classifyRequestError(error);
  const remedy = "give the agent a valid token with `kvorum acl set-agent-token dns`";
  return { kind: "errors", detail: `${error.message}; ${remedy}` };
}
