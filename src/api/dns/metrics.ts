import type { Metrics } from "../../lib/platform/index.ts";

/** DNS metrics. The first three use Consul's names; the rest are specific to Kvorum. */
export type DnsMetrics = Readonly<ReturnType<typeof createDnsMetrics>>;

export function createDnsMetrics(metrics: Metrics, node: string) {
  const labels = { node };
  return {
    domainQuery: metrics.histogram(
      "dns.domain_query",
      "Time to handle a query for a name in the domain, in ms",
      labels,
    ),
    ptrQuery: metrics.histogram("dns.ptr_query", "Time to handle a reverse lookup, in ms", labels),
    staleQueries: metrics.counter(
      "dns.stale_queries",
      "Responses served more than 5 s after the last contact with the leader",
      labels,
    ),
    malformed: metrics.counter(
      "dns.malformed",
      "Malformed messages that were rejected or ignored",
      labels,
    ),
    dropped: metrics.counter(
      "dns.dropped",
      "Queries and connections dropped because of overload",
      labels,
    ),
    unsent: metrics.counter("dns.unsent", "Responses that could not be sent", labels),
    recursorFailed: metrics.counter(
      "dns.recursor_failed",
      "Recursor queries that failed or timed out",
      labels,
    ),
    lastAnswers: metrics.counter(
      "dns.last_answers",
      "Lookups that got their last answer because no server responded",
      labels,
    ),
    cacheHits: metrics.counter("dns.kept", "Responses served from the cache", labels),
  };
}
