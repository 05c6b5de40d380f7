/** Time for a server to hash its tables and check its files. A million keys take seconds. */
export const REPLICA_CHECK_TIMEOUT_MS = 120_000;

/** What one server found at a checkpoint. */
export interface ReplicaCheck {
  /** The hash of each table that is not empty. */
  readonly hashes: Readonly<Record<string, string>>;
  /** The damage that the server found in its files, and repaired. */
  readonly repaired: readonly string[];
  /** Why the server could not check or repair its files. */
  readonly failure?: string;
  /** The running hash of the log. Absent before log version 10. */
  readonly logHash?: number | undefined;
  /** The log indexes at which the replica was last copied from another, and last verified. */
  readonly copiedAt?: number;
  readonly verifiedAt?: number;
}

export interface ServerVerdict {
  readonly ID: string;
  readonly Name: string;
  readonly Result: "ok" | "repaired" | "damaged" | "mismatch" | "unknown";
  /** A hash of all tables, or empty if the server did not answer. */
  readonly Hash: string;
  /** The tables that differ from the majority's, or without a majority, from any other server's. */
  readonly Tables: readonly string[];
  /** The damage, or the reason that the result is unknown. */
  readonly Details: readonly string[];
}

export interface VerificationReport {
  readonly Epoch: string;
  /** The index at which the replicas were compared. */
  readonly Index: number;
  /** Whether a majority of the voters have equal replicas and intact files. */
  readonly HasMajority: boolean;
  readonly Servers: readonly ServerVerdict[];
}

/** What a server knows to be wrong with its own data. */
export type DataCondition =
  /** `kept` describes the files that the server keeps, and `peers` the servers that it waits for. */
  | {
      readonly kind: "replaced";
      readonly kept?: { readonly epoch: string; readonly index: number };
    }
  | { readonly kind: "awaiting-restore"; readonly peers?: readonly string[] }
  /** `damaged` waits for a refill, and `unrepaired` still runs from memory. */
  | { readonly kind: "damaged" | "unrepaired" | "repaired"; readonly damage: string }
  | { readonly kind: "mismatch"; readonly tables: readonly string[] };

/** Reports whether every server has the same data, in files that are now intact. */
export function isVerified({ Servers }: VerificationReport): boolean {
  return Servers.every(({ Result }) => Result === "ok" || Result === "repaired");
}
