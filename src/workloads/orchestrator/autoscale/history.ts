import type { ScalingPolicy, ScalingRate, ScalingRules } from "./policy.ts";

/**
 * Minimum stabilization window for scaling down. Samples can lag a replica count change by this
 * long, and acting on such stale samples would remove too many replicas.
 */
const MIN_SCALE_DOWN_WINDOW_MS = 20_000;

/**
 * An autoscaler's recent recommendations and replica count changes, oldest first. Times are
 * monotonic milliseconds.
 */
export interface ScalingHistory {
  /** Consecutive equal recommendations are merged into one entry with the latest time. */
  readonly recommendations: readonly { readonly at: number; readonly replicas: number }[];
  readonly changes: readonly { readonly at: number; readonly delta: number }[];
}

/**
 * Creates a scaling history whose first recommendation is the current replica count. As a result, a
 * new leader waits for a full stabilization window before it scales down.
 */
export function createScalingHistory(replicas: number, now: number): ScalingHistory {
  return { recommendations: [{ at: now, replicas }], changes: [] };
}

export function recordRecommendation(
  history: ScalingHistory,
  policy: ScalingPolicy,
  replicas: number,
  now: number,
): ScalingHistory {
  const retainMs = Math.max(policy.up.windowMs, getDownWindowMs(policy));
  const recent = history.recommendations.filter(({ at }) => now - at < retainMs);
  if (recent.at(-1)?.replicas === replicas) recent.pop();
  return { ...history, recommendations: [...recent, { at: now, replicas }] };
}

/** Records that the replica count has changed by `delta`. */
export function recordScaleEvent(
  history: ScalingHistory,
  { up, down }: ScalingPolicy,
  delta: number,
  now: number,
): ScalingHistory {
  const retainMs = Math.max(...[...up.rates, ...down.rates].map(({ periodMs }) => periodMs));
  const recent = history.changes.filter(({ at }) => now - at < retainMs);
  return { ...history, changes: [...recent, { at: now, delta }] };
}

/**
 * Applies the stabilization window: the replica count moves toward `wanted` only as far as the most
 * conservative recent recommendation. Also returns the time until the window allows a change in
 * that direction.
 */
export function stabilizeRecommendation(
  { recommendations }: ScalingHistory,
  policy: ScalingPolicy,
  { current, wanted, now }: ScalingStep,
): { readonly replicas: number; readonly waitMs: number } {
  const sign = Math.sign(wanted - current);
  const windowMs = sign > 0 ? policy.up.windowMs : getDownWindowMs(policy);
  let distance = Math.abs(wanted - current);
  let waitMs = 0;
  for (const { at, replicas } of recommendations) {
    if (now - at >= windowMs) continue;
    const agreed = Math.max(0, sign * (replicas - current));
    distance = Math.min(distance, agreed);
    if (agreed === 0) waitMs = at + windowMs - now;
  }
  return { replicas: current + sign * distance, waitMs };
}

export interface ScalingStep {
  readonly current: number;
  readonly wanted: number;
  readonly now: number;
}

/**
 * Returns the replica count closest to `wanted` that the rate limits allow, taking recent scaling
 * into account.
 */
export function applyScalingRateLimits(
  { changes }: ScalingHistory,
  { rates, select }: ScalingRules,
  { current, wanted, now }: ScalingStep,
): number {
  if (select === "disabled") return current;
  const sign = Math.sign(wanted - current);
  const getAllowance = ({ unit, value, periodMs }: ScalingRate): number => {
    const recent = changes.filter(({ at }) => now - at < periodMs);
    const changed = recent.reduce((sum, { delta }) => sum + delta, 0);
    const allowed = unit === "replicas" ? value : Math.ceil(((current - changed) * value) / 100);
    return Math.max(0, allowed - sign * changed);
  };
  const allowance = Math[select](...rates.map(getAllowance));
  return current + sign * Math.min(allowance, Math.abs(wanted - current));
}

function getDownWindowMs({ down }: ScalingPolicy): number {
  return Math.max(down.windowMs, MIN_SCALE_DOWN_WINDOW_MS);
}
