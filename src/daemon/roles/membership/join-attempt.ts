import { env } from "node:process";
import type { GossipService, JoinResult } from "../../../cluster/gossip/index.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import { getErrorMessage, KvorumError } from "../../../lib/util/errors.ts";
import type { JoinLookup } from "../../config/index.ts";
import type { NodePlatform } from "../options.ts";

export interface JoinTargets {
  readonly addresses: readonly string[];
  readonly lookups: readonly JoinLookup[];
}

export interface JoinAttempt extends JoinResult {
  /** The addresses that the lookups returned. */
  readonly found: readonly string[];
  readonly failedLookups: readonly { readonly lookup: string; readonly error: string }[];
}

/** Joins the addresses and the current results of the lookups. No entry waits for another. */
export async function attemptJoin(
  pool: GossipService,
  { addresses, lookups }: JoinTargets,
  platform: NodePlatform,
  signal: AbortSignal,
): Promise<JoinAttempt> {
  const found: string[] = [];
  const failedLookups: JoinAttempt["failedLookups"][number][] = [];
  const joinLookup = async (lookup: JoinLookup): Promise<JoinResult> => {
    const current = await findAddresses(lookup, platform, signal).catch((error: unknown) => {
      crashOnBug(error);
      failedLookups.push({ lookup: lookup.redacted, error: getErrorMessage(error) });
      return [];
    });
    found.push(...current);
    return pool.join(signal.aborted ? [] : current);
  };
  const results = await Promise.all([pool.join(addresses), ...lookups.map(joinLookup)]);
  return {
    joined: results.reduce((sum, { joined }) => sum + joined, 0),
    errors: results.flatMap(({ errors }) => errors),
    found,
    failedLookups,
  };
}

async function findAddresses(
  lookup: JoinLookup,
  { clock, files, web, processes }: NodePlatform,
  signal: AbortSignal,
): Promise<readonly string[]> {
  if (web === undefined || processes === undefined)
    throw new KvorumError("config", "This platform has no auto-join");
  const { lookUpAddresses } = await import("../../auto-join/index.ts");
  const addresses = await lookUpAddresses(lookup, { clock, files, web, processes, env, signal });
  if (addresses.length === 0) throw new KvorumError("not-found", "The lookup found no address");
  return addresses;
}
