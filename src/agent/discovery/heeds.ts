import { KvorumError } from "../../lib/util/errors.ts";
import { HEEDS_NO_REMOVAL, type RemovalCutoffs, type Removed } from "../../model/index.ts";

interface Heeding {
  readonly heeds: number;
  readonly registeredAt: number;
}

/** What an agent that got no answer to that takes for one. */
export const NOTHING_REMOVED: Removed = { services: [], checks: [] };

/** What goes along with a write of these; `undefined`: no removal concerns any of it. */
export function heedsOf(service: Heeding | undefined, checks: readonly Heeding[]): RemovalCutoffs | undefined {
  const registered = { service: service?.registeredAt ?? 0, checks: checks.map(({ registeredAt }) => registeredAt) };
  const heeds = { service: service?.heeds ?? HEEDS_NO_REMOVAL, checks: checks.map((check) => check.heeds), registered };
  return heeds.service === HEEDS_NO_REMOVAL && heeds.checks.every((heeded) => heeded === HEEDS_NO_REMOVAL) ? undefined : heeds;
}

/** Whether a write that failed so may have been done all the same: then what it brought was there, and somebody may have removed it. */
export function mayBeDone(error: unknown): boolean {
  return error instanceof KvorumError && (error.code === "leadership-lost" || error.code === "timeout");
}
