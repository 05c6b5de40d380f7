import type { Lookup, LookupResult } from "./lookups.ts";
import type { DnsRecord } from "./records.ts";
import type { DnsIdentity, DnsSettings } from "./settings.ts";

/**
 * A generator that builds a response. It yields lookups one at a time and is resumed with each
 * result, synchronously or asynchronously.
 */
export type AnswerSteps<T> = Generator<Lookup, T, LookupResult>;

/** Inputs, other than the question, that are needed to build a response. */
export interface AnswerContext {
  readonly identity: DnsIdentity;
  readonly settings: DnsSettings;
  readonly transport: "udp" | "tcp";
  /** IP address of the client. */
  readonly clientIp: string;
  /** Unix time in seconds, used as the SOA serial number. */
  readonly nowS: number;
  /** Returns a uniformly random integer in [0, below). */
  readonly randomInt: (below: number) => number;
}

/** An `AnswerContext` that can also follow CNAMEs. */
export interface ResolveContext extends AnswerContext {
  /** Resolves a CNAME target: locally if it is in our domain, otherwise through the recursors. */
  readonly follow: (name: string) => AnswerSteps<readonly DnsRecord[]>;
}

/** Returns a uniformly shuffled copy of the list. */
export function shuffled<T>(
  list: readonly T[],
  randomInt: AnswerContext["randomInt"],
): readonly T[] {
  const copy = [...list];
  for (let at = copy.length - 1; at > 0; at--) {
    const other = randomInt(at + 1);
    [copy[at], copy[other]] = [copy[other] as T, copy[at] as T];
  }
  return copy;
}
