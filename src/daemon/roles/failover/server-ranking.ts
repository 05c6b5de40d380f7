/** A server is far if its round trip exceeds another's by this factor, and then by this margin. */
const FAR_FACTOR = 2;
const FAR_MARGIN_MS = 5;
const FIRST_FAILURE_PERIOD_MS = 10_000;
/** A failure is also a repeat only if it comes within this time after the previous period. */
const MAX_FAILURE_PERIOD_MS = 160_000;

/**
 * The results of a probe, from best to worst. A `slow` server has a leader, but answered late. An
 * `isolated` one answered that it has no contact with a leader.
 */
const HEALTH_ORDER = ["healthy", "slow", "isolated", "silent"] as const;
export type ServerHealth = (typeof HEALTH_ORDER)[number];

/** The time during which a server's last failure counts against it. */
export interface FailurePeriod {
  readonly endsAt: number;
  readonly durationMs: number;
}

/** What an agent has observed of a server. */
export interface ServerFacts {
  /** The result of the last probe. A server that has not been probed counts as healthy. */
  readonly health: ServerHealth;
  readonly failure?: FailurePeriod | undefined;
  /** Whether it applies the log much later than a far server. */
  readonly isLagging?: boolean;
  /** The round trip that gossip has measured, if it has probed the server yet. */
  readonly roundTripMs?: number | undefined;
}

/** Orders servers by health, then by distance. Equal servers keep their order in `shuffled`. */
export function rankServers<T extends ServerFacts>(shuffled: readonly T[], now: number): T[] {
  const compare = (a: T, b: T): number =>
    compareHealth(a.health, b.health) || Number(isSuspect(a, now)) - Number(isSuspect(b, now));
  const far = new Set(
    shuffled.filter((server) =>
      shuffled.some((other) => compare(server, other) === 0 && isFarther(server, other)),
    ),
  );
  return shuffled.toSorted((a, b) => compare(a, b) || Number(far.has(a)) - Number(far.has(b)));
}

/** Returns a negative number if `a` is better than `b`, and 0 if they are equal. */
export function compareHealth(a: ServerHealth, b: ServerHealth): number {
  return HEALTH_ORDER.indexOf(a) - HEALTH_ORDER.indexOf(b);
}

export function hasLeader(health: ServerHealth): boolean {
  return health === "healthy" || health === "slow";
}

/** Reports whether both round trips are known, and that of `server` is clearly longer. */
export function isFarther(
  { roundTripMs }: Pick<ServerFacts, "roundTripMs">,
  other: Pick<ServerFacts, "roundTripMs">,
): boolean {
  if (roundTripMs === undefined || other.roundTripMs === undefined) return false;
  return roundTripMs > FAR_FACTOR * other.roundTripMs + FAR_MARGIN_MS;
}

/**
 * Returns the period of a new failure, which doubles with each repeat. Failures within one period
 * count once, because a broken connection fails all its calls together.
 */
export function addFailure(last: FailurePeriod | undefined, now: number): FailurePeriod {
  if (last !== undefined && now < last.endsAt) return last;
  const isRepeat = last !== undefined && now < last.endsAt + MAX_FAILURE_PERIOD_MS;
  const durationMs = isRepeat
    ? Math.min(2 * last.durationMs, MAX_FAILURE_PERIOD_MS)
    : FIRST_FAILURE_PERIOD_MS;
  return { endsAt: now + durationMs, durationMs };
}

function isSuspect({ failure, isLagging }: ServerFacts, now: number): boolean {
  return isLagging === true || (failure !== undefined && now < failure.endsAt);
}
