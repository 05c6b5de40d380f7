// The epoch of a log is the text `CLUSTER.RECOVERIES.ID`. A log that an earlier version began has
// the empty epoch, which reads as an empty cluster ID and no recoveries.

import { createHash } from "node:crypto";
import type { RandomSource } from "../../lib/platform/index.ts";
import { KvorumError, NoLeaderError } from "../../lib/util/errors.ts";
import type { RaftConfiguration } from "./core/index.ts";

const ID_BYTES = 6;

/** Returns the epoch of a new cluster. */
export function createEpoch(random: RandomSource): string {
  return `${Buffer.from(random.bytes(ID_BYTES)).toString("hex")}.0`;
}

/**
 * Returns the epoch of a recovery. Servers that pass the same `seed` get the same epoch. With
 * `isRepeated`, it takes the place of `previous`, in which nothing has happened.
 */
export function deriveRecoveryEpoch(previous: string, seed: string, isRepeated: boolean): string {
  const { cluster, recoveries } = parseEpoch(previous);
  const id = createHash("sha256").update(seed).digest().toString("hex", 0, ID_BYTES);
  return `${cluster}.${isRepeated ? recoveries : recoveries + 1}.${id}`;
}

/** Returns the epoch of a cluster that has been recovered, and otherwise `undefined`. */
export function findRecoveryEpoch({ epoch, lineage }: RaftConfiguration): string | undefined {
  return lineage === undefined ? undefined : epoch;
}

export function isSameCluster(own: string, other: string): boolean {
  return parseEpoch(own).cluster === parseEpoch(other).cluster;
}

/** Reports whether `other` comes from a later recovery of the same cluster. */
export function isEpochReplacedBy(own: string, other: string): boolean {
  const [ours, theirs] = [parseEpoch(own), parseEpoch(other)];
  return ours.cluster === theirs.cluster && ours.recoveries < theirs.recoveries;
}

/** Reports whether a recovery or an operator has put the history of `other` in place of `own`. */
export function isEpochSupersededBy(
  own: string,
  { epoch = "", lineage }: Pick<RaftConfiguration, "epoch" | "lineage">,
): boolean {
  if (epoch === own || isEpochReplacedBy(epoch, own)) return false;
  return (
    isEpochReplacedBy(own, epoch) || lineage?.released.some((log) => log.epoch === own) === true
  );
}

export function createReplacedError(): KvorumError {
  return new KvorumError(
    "unavailable",
    "The cluster was recovered without this server, or has otherwise replaced its history. " +
      "If the server does not rejoin by itself, run `kvorum recover` on it",
    { cause: new NoLeaderError() },
  );
}

function parseEpoch(epoch: string): { readonly cluster: string; readonly recoveries: number } {
  const [cluster = "", recoveries = "0"] = epoch.split(".");
  return { cluster, recoveries: Number(recoveries) };
}
