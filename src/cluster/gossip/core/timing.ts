/**
 * Tuning parameters of a gossip pool. The LAN, WAN, local and dev presets follow memberlist and
 * Consul.
 */
export interface GossipTiming {
  /** One member is probed every `probeIntervalMs` × (health score + 1). */
  readonly probeIntervalMs: number;
  /** Time to wait for a direct ack before probing indirectly. Not scaled by the health score. */
  readonly probeTimeoutMs: number;
  /**
   * Multiplier for the suspicion timeout. With n members, the minimum timeout is multiplier ×
   * max(1, log10 n) × probe interval, and the maximum is 6 times that.
   */
  readonly suspicionMult: number;
  /** Number of members asked to probe indirectly. */
  readonly indirectChecks: number;
  /**
   * Retransmission multiplier. With n members, a broadcast is sent multiplier × ceil(log10(n + 1))
   * times.
   */
  readonly retransmitMult: number;
  readonly gossipIntervalMs: number;
  readonly gossipNodes: number;
  /** How long to keep gossiping to a dead member. */
  readonly gossipToTheDeadMs: number;
  /**
   * Base interval between push/pull syncs. With n > 32 members, it is multiplied by 1 + ceil(log2(n
   * / 32)).
   */
  readonly pushPullIntervalMs: number;
  /** Timeout for a complete TCP exchange. */
  readonly streamTimeoutMs: number;
  /** Exclusive upper bound of the health score (Lifeguard §III). */
  readonly awarenessMax: number;
  /** Maximum datagram payload, before compression and excluding outer framing. */
  readonly datagramBytes: number;
  /**
   * How long a member must be dead before a node at another address may take its name. A value of 0
   * means never. Memberlist uses 0 and Consul uses 30 s, but Kvorum lets a rebuilt machine rejoin
   * immediately.
   */
  readonly reclaimMs: number;
  /**
   * Disables Lifeguard (health score, nacks, dynamic suspicion timeouts and notifying suspects).
   * It also disables final probes. This option exists only for comparisons with plain SWIM.
   */
  readonly plainSwim?: boolean;
}

const COMMON = { retransmitMult: 4, awarenessMax: 8, datagramBytes: 1400, reclaimMs: 1 };
const DETECTION_LAN = {
  probeIntervalMs: 1_000,
  probeTimeoutMs: 500,
  suspicionMult: 4,
  indirectChecks: 3,
};
export const LAN_TIMING: GossipTiming = {
  ...COMMON,
  ...DETECTION_LAN,
  gossipIntervalMs: 200,
  gossipNodes: 3,
  gossipToTheDeadMs: 30_000,
  pushPullIntervalMs: 30_000,
  streamTimeoutMs: 10_000,
};
export const WAN_TIMING: GossipTiming = {
  ...COMMON,
  probeIntervalMs: 5_000,
  probeTimeoutMs: 3_000,
  suspicionMult: 6,
  indirectChecks: 3,
  gossipIntervalMs: 500,
  gossipNodes: 3,
  gossipToTheDeadMs: 60_000,
  pushPullIntervalMs: 60_000,
  streamTimeoutMs: 30_000,
};
/** Fast timing for `agent -dev` on a single machine. */
export const DEV_TIMING: GossipTiming = {
  ...LAN_TIMING,
  probeIntervalMs: 100,
  probeTimeoutMs: 100,
  suspicionMult: 3,
  gossipIntervalMs: 100,
};

/** Ratio of the maximum to the minimum suspicion timeout (Lifeguard §IV-B). */
const SUSPICION_MAX_MULT = 6;
/** The push/pull interval is scaled only above this pool size. */
const PUSH_PULL_THRESHOLD = 32;

/** Returns the minimum suspicion timeout for `n` known members (SWIM §4.2, Lifeguard §IV-B). */
export function computeMinSuspicionTimeoutMs(timing: GossipTiming, n: number): number {
  const scale = Math.max(1, Math.log10(Math.max(1, n)));
  return timing.suspicionMult * (Math.floor(scale * 1000) / 1000) * timing.probeIntervalMs;
}

export function computeMaxSuspicionTimeoutMs(timing: GossipTiming, n: number): number {
  return SUSPICION_MAX_MULT * computeMinSuspicionTimeoutMs(timing, n);
}

/** Returns the total suspicion timeout after `confirmations` of `k` expected confirmations. */
export function computeSuspicionTimeoutMs(options: {
  readonly confirmations: number;
  readonly k: number;
  readonly minMs: number;
  readonly maxMs: number;
}): number {
  const { confirmations, k, minMs, maxMs } = options;
  if (k < 1) return minMs;
  const share = Math.log(confirmations + 1) / Math.log(k + 1);
  return Math.max(minMs, Math.floor(maxMs - share * (maxMs - minMs)));
}

/**
 * Returns how many confirmations are needed to reduce a suspicion timeout to its minimum. Returns 0
 * if the pool is too small to provide that many.
 */
export function computeExpectedConfirmations(timing: GossipTiming, n: number): number {
  if (timing.plainSwim === true) return 0;
  const k = timing.suspicionMult - 2;
  return n - 2 < k ? 0 : k;
}

/**
 * Returns how many times a broadcast is sent for `n` known members, including dead and departed
 * ones (SWIM §4.1).
 */
export function computeRetransmitLimit(mult: number, n: number): number {
  return mult * Math.ceil(Math.log10(n + 1));
}

/**
 * Estimates the time for a broadcast to reach 99.99% of `n` members, plus one round. Uses the model
 * of Serf's convergence simulator: share = 1 / (1 + (n + 1) e^(-fanout × rounds)).
 */
export function estimateConvergenceMs(timing: GossipTiming, n: number): number {
  const rounds = Math.log((n + 1) * 9_999) / timing.gossipNodes;
  return (Math.ceil(rounds) + 1) * timing.gossipIntervalMs;
}

export function scalePushPullInterval(intervalMs: number, n: number): number {
  if (n <= PUSH_PULL_THRESHOLD) return intervalMs;
  return intervalMs * (1 + Math.ceil(Math.log2(n) - Math.log2(PUSH_PULL_THRESHOLD)));
}
