/**
 * Which removals from the catalog concern what an agent writes there: those later than so many milliseconds since 1970. 0: any (the catalog
 * had it since it was registered, so whoever removed it meant it); `HEEDS_NO_REMOVAL`: none (it was registered anew and was not there yet).
 */
export interface RemovalCutoffs extends Times {
  /** When each was registered. A removal that came with a restored snapshot may be older than that, and does not concern it then. */
  readonly registered?: Times | undefined;
}

/** Milliseconds since 1970. */
interface Times {
  readonly service: number;
  /** One for each check, in their order. */
  readonly checks: readonly number[];
}

/** Of `RemovalCutoffs`: later than any time. */
export const HEEDS_NO_REMOVAL = Number.MAX_SAFE_INTEGER;

/**
 * Translates an agent's cutoffs to the leader's clock, which stamps removals. `sentAt` is the
 * agent's time when it sent them (older agents send none), and `now` is the leader's time. Only the
 * age of each cutoff counts, so an offset between the two clocks has no effect.
 */
export function translateCutoffs(cutoffs: RemovalCutoffs, sentAt: number | undefined, now: number): RemovalCutoffs {
  if (sentAt === undefined) return cutoffs;
  const translate = (time: number): number => (time === 0 || time === HEEDS_NO_REMOVAL ? time : Math.max(1, Math.round(time - sentAt + now)));
  const translateAll = ({ service, checks }: Times): Times => ({ service: translate(service), checks: checks.map(translate) });
  return { ...translateAll(cutoffs), registered: cutoffs.registered && translateAll(cutoffs.registered) };
}

/** Ids of what was not written, since somebody has removed it for good. */
export interface Removed {
  readonly services: readonly string[];
  readonly checks: readonly string[];
}

/** A service or a check (the other id is empty) that somebody took out of the catalog for good: its own agent may not know yet. */
export interface Removal {
  readonly node: string;
  readonly serviceId: string;
  readonly checkId: string;
  /** Milliseconds since 1970, by the clock of the leader that took it. */
  readonly at: number;
  readonly index: number;
  /** It came with a snapshot that somebody restored: what it was about may have been registered anew since. */
  readonly restored?: boolean | undefined;
}
