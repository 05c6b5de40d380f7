// The ordinary day as the benchmark page describes it.
import { COUNTS, INTERVALS_MS, VALUE_BYTES } from "./applications.ts";

const formatSeconds = (ms: number): string => `${ms / 1_000} s`;

export const DAY_SUMMARY = `Each client agent has ${COUNTS.services} services with an HTTP check every
  ${formatSeconds(INTERVALS_MS.check)}, ${COUNTS.watchesOfEachKind} watches of keys and as many of services,
  and ${COUNTS.sessions} sessions. Each second, it serves ${1_000 / INTERVALS_MS.dns} DNS queries,
  ${1_000 / INTERVALS_MS.get} gets and ${1_000 / INTERVALS_MS.put} put of ${VALUE_BYTES} bytes, each
  HTTP request on a new connection. One of its services changes every
  ${formatSeconds(INTERVALS_MS.registration)}, and every agent's metrics are scraped every
  ${formatSeconds(INTERVALS_MS.scrape)}.`;
