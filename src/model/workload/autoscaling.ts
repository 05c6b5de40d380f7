import { parseByteSize } from "../../lib/util/byte-size.ts";
import type { Explanation } from "../explanations.ts";
import type { StoredCode } from "../stored-explanations.ts";
import type { ParsedLabel } from "./common.ts";
import type { TaskSpec } from "./spec.ts";

export type ScalingResource = "cpu" | "memory";

/** The usage per task that an autoscaler aims for. An `amount` is in cores or bytes. */
export type AutoscalingTargetValue = { readonly percent: number } | { readonly amount: number };

/** A change of the replica count that the autoscaler made. */
export interface AutoscaleRecord {
  /** Unix time in milliseconds. */
  readonly at: number;
  readonly from: number;
  readonly to: number;
  readonly reason: string;
  readonly reasonCode?: StoredCode;
}

export interface AutoscalingExplanation {
  readonly min: number;
  readonly max: number;
  readonly replicas: number;
  /**
   * Explains the autoscaler's latest decision, even if that decision was to keep the replica count.
   */
  readonly summary: string;
  /** `summary` as codes. */
  readonly explanation?: Explanation;
  readonly lastChange?: AutoscaleRecord;
}

/** Usage within this fraction of the target does not cause scaling, as in Kubernetes. */
export const DEFAULT_SCALING_TOLERANCE = 0.1;

/** Returns the CPU in cores or the memory in bytes. Returns `undefined` if it is not set. */
export function getResourceAmount(
  resources: { readonly NanoCPUs?: number; readonly MemoryBytes?: number } | undefined,
  resource: ScalingResource,
): number | undefined {
  const amount = resource === "cpu" ? (resources?.NanoCPUs ?? 0) / 1e9 : resources?.MemoryBytes;
  return amount || undefined;
}

/**
 * Returns the amount that a percentage target is relative to: the task's resource reservation if it
 * has one, and otherwise its limit.
 */
export function findUtilizationBaseline(
  { Resources }: TaskSpec,
  resource: ScalingResource,
): { readonly name: "reservation" | "limit"; readonly amount: number } | undefined {
  const reserved = getResourceAmount(Resources?.Reservations, resource);
  if (reserved !== undefined) return { name: "reservation", amount: reserved };
  const limit = getResourceAmount(Resources?.Limits, resource);
  return limit === undefined ? undefined : { name: "limit", amount: limit };
}

/**
 * Converts a target to cores or bytes. Returns `undefined` if the target is a percentage and `base`
 * is undefined.
 */
export function resolveAutoscalingTarget(
  target: AutoscalingTargetValue,
  base: number | undefined,
): number | undefined {
  if ("amount" in target) return target.amount;
  return base === undefined ? undefined : (base * target.percent) / 100;
}

/** Parses a CPU target such as `70%`, `0.5` or `250m`. */
export function parseCpuTarget(text: string): ParsedLabel<AutoscalingTargetValue> {
  const [, number = "0", unit = ""] = /^(\d+(?:\.\d*)?|\.\d+) ?([%m]?)$/.exec(text.trim()) ?? [];
  const value = Number(number);
  if (value === 0 || !Number.isFinite(value))
    return { error: "expected a positive percentage or number of cores, such as 70%, 0.5 or 250m" };
  if (unit === "%") return { value: { percent: value } };
  return { value: { amount: unit === "m" ? value / 1000 : value } };
}

/**
 * Parses a memory target such as `80%` or `256M`. Rejects a number without a unit, because it is
 * ambiguous.
 */
export function parseMemoryTarget(text: string): ParsedLabel<AutoscalingTargetValue> {
  const [size, number = "0", unit] =
    /^(\d+(?:\.\d*)?|\.\d+) ?(%|[kmgt]i?b?)$/i.exec(text.trim()) ?? [];
  const value = size === undefined || unit === "%" ? Number(number) : parseByteSize(size);
  if (value === 0 || !Number.isFinite(value))
    return { error: "expected a positive percentage or size, such as 80% or 256M" };
  return { value: unit === "%" ? { percent: value } : { amount: value } };
}
