import { formatMebibytes } from "../../lib/util/byte-size.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { type Explanation, explain, joinExplanations } from "../../model/index.ts";

const MIB = 1024 * 1024;

/** The size of the store and the quota that applies to it. */
export interface QuotaUsage {
  readonly sizeBytes: number;
  readonly quotaBytes: number;
  /** Name of the server with the lowest quota. */
  readonly server: string;
  /** Set if the size includes the room for an undo. */
  readonly undo?: Explanation | undefined;
}

export function explainQuotaUsage({
  sizeBytes,
  quotaBytes,
  server,
  undo,
}: QuotaUsage): Explanation {
  const [size, quota] = [(sizeBytes / MIB).toFixed(1), (quotaBytes / MIB).toFixed(1)];
  const usage = explain("store-quota", { size, quota, node: `"${server}"` });
  return undo === undefined ? usage : joinExplanations([usage, undo]);
}

/** Describes the usage and how to reduce it, in a sentence that lacks its first word, "the". */
export function describeQuotaUsage(usage: QuotaUsage): string {
  return explainQuotaUsage(usage).Text.slice("The ".length);
}

export function createQuotaError(usage: QuotaUsage): KvorumError {
  return new KvorumError("quota", `Store quota exceeded: the ${describeQuotaUsage(usage)}`);
}

export function createTenantShareError(namespace: string): KvorumError {
  return new KvorumError(
    "quota",
    `Store quota exceeded: namespace "${namespace}" cannot grow, because workloads have used up ` +
      "their share of the store. Delete objects, or ask an operator for a higher quota",
  );
}

export function createPrefixQuotaError(
  prefix: string,
  sizeBytes: number,
  quotaBytes: number,
): KvorumError {
  return new KvorumError(
    "quota",
    `Store quota exceeded: the keys under "${prefix}" hold ${sizeBytes} of ${quotaBytes} bytes. ` +
      "Delete some, or raise limits.kv_prefix_quota_bytes",
  );
}

/** Wraps the reason that `RaftNode.getDiskShortage` gives. */
export function createDiskShortageError(shortage: string): KvorumError {
  return new KvorumError("quota", `Not enough disk space: ${shortage}`);
}

export function createConcurrentRestoreError(): KvorumError {
  return new KvorumError(
    "quota",
    "Cannot restore: another restore is in progress, and the servers have no memory for both. " +
      "Nothing was changed. Retry when it has finished",
  );
}

export function createRestoreTooLargeError(roomBytes: number, server: string): KvorumError {
  return new KvorumError(
    "quota",
    `Cannot restore: the snapshot needs more than the ${formatMebibytes(roomBytes)} of memory ` +
      `that server "${server}" has room for beside the current data. ` +
      "Nothing was changed. Delete data first, or give the servers more memory",
  );
}
