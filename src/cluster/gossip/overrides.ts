import { BadRequestError } from "../../lib/util/errors.ts";
import type { GossipTiming } from "./core/index.ts";

/**
 * Timing parameters that `gossip_lan` and `gossip_wan` can override. `undefined` keeps the default.
 */
export type GossipTimingOverrides = {
  readonly [K in
    | "gossipIntervalMs"
    | "gossipNodes"
    | "probeIntervalMs"
    | "probeTimeoutMs"
    | "suspicionMult"
    | "retransmitMult"
    | "reclaimMs"]?: number | undefined;
};

/**
 * Applies overrides to a timing preset. Throws an error with code `bad-request` if a value is not
 * positive.
 */
export function applyTimingOverrides(
  timing: GossipTiming,
  overrides: GossipTimingOverrides,
): GossipTiming {
  const defined = Object.entries(overrides).filter(([, value]) => value !== undefined);
  for (const [name, value] of defined)
    if (!((value ?? 0) > 0))
      throw new BadRequestError(`Cannot use gossip setting ${name}: ${value} is not above 0`);
  return { ...timing, ...Object.fromEntries(defined) };
}
