/** A span on the recorder's monotonic clock. `toMs` is infinite if it never ended. */
export interface Period {
  readonly fromMs: number;
  readonly toMs: number;
}

/** Why a request certainly had no effect. `unregistered` means that its node is unknown. */
type Refusal = "unsent" | "denied" | "quota" | "unregistered";

/** One request to one agent. */
export interface Call extends Period {
  readonly client: string;
  readonly agent: string;
  /** Counts the agent's processes. */
  readonly run: number;
  /** With `false`, a condition did not hold. An `unknown` call may take effect at any time. */
  readonly outcome: "ok" | "false" | "unknown" | Refusal;
  /** The request that created the call's token, unless it is the initial token. */
  readonly tokenCreation?: Call | undefined;
}

/** A change to a key. A service is recorded as a key whose value is its address. */
export type Change =
  | { readonly verb: "set"; readonly key: string; readonly value: string }
  | { readonly verb: "delete" | "delete-tree"; readonly key: string }
  | {
      readonly verb: "cas";
      readonly key: string;
      readonly value: string;
      readonly expected: Entry | undefined;
    };

/** An atomic write. No two writes use the same value. */
export interface Write extends Call {
  readonly changes: readonly Change[];
}

export interface Entry {
  readonly key: string;
  readonly value: string;
  /** DNS does not report it. */
  readonly modifyIndex: number | undefined;
}

export interface Query {
  readonly view: "key" | "prefix" | "health" | "dns";
  readonly key: string;
  readonly mode: "consistent" | "default" | "stale";
}

export interface Read extends Call, Query {
  readonly entries: readonly Entry[];
  /** DNS does not report it. */
  readonly index: number | undefined;
  /** True if DNS may have repeated its last answer, because no server responded. */
  readonly mayBeLastAnswer?: boolean;
  /** Set for a blocking query, which waits for a higher index than that of `previous`. */
  readonly blocking?: { readonly previous: Read; readonly waitMs: number } | undefined;
}

/** The last result that a watcher delivered, and a consistent read after all writes had ended. */
interface WatchEnd {
  readonly delivered: Read | undefined;
  readonly current: Read;
}

export interface SessionCall extends Call {
  readonly verb: "create" | "renew" | "destroy" | "acquire" | "release";
}

/** A session without health checks that contends for one key. Its calls are sequential. */
export interface Session {
  readonly id: string;
  readonly key: string;
  readonly ttlMs: number;
  readonly lockDelayMs: number;
  readonly calls: readonly SessionCall[];
}

/** A read of a lock's key from the leader. `holder` is empty if the lock is free. */
interface HolderRead extends Call {
  readonly key: string;
  readonly holder: string;
}

/** The lifetime of a command that ran under a lock. */
export interface Command extends Period {
  readonly client: string;
  readonly lock: string;
  /** When the command was told to stop because the lock was lost. */
  readonly lostMs: number | undefined;
  /** Set if the holder was deliberately cut off until it lost the lock. */
  readonly isCutOff?: boolean;
}

/** A request that does not grow the store, given the data that was written since `sinceMs`. */
export interface NonGrowingCall extends Call {
  readonly description: string;
  readonly expected: "ok" | "false";
  readonly sinceMs: number;
  /** Whether the store had just refused a small write. */
  readonly wasFull: boolean;
}

/** A write that its client repeats with one `Idempotency-Key`. No other write uses its key. */
export interface KeyedWrite {
  readonly key: string;
  /** The time until which the servers must recognize a repeat. */
  readonly rememberedUntilMs: number;
  /** The write's index according to each successful attempt, and to each read between them. */
  readonly reports: (Call & { readonly index: number })[];
}

/**
 * A restore or a recovery, which took effect within its period if `isCertain`, and otherwise may
 * have.
 */
export interface Restore extends Period {
  readonly savedMs: number;
  readonly isCertain: boolean;
  readonly isRecovery?: boolean;
  /** Set for a recovery that must keep every acknowledged write. */
  readonly isLossless?: boolean;
}

/** What the clients did and saw. */
export class History {
  /** Every HTTP request, including those of the other lists. */
  readonly calls: Call[] = [];
  readonly writes: Write[] = [];
  readonly keyedWrites: KeyedWrite[] = [];
  readonly reads: Read[] = [];
  readonly watchEnds: WatchEnd[] = [];
  readonly sessions: Session[] = [];
  readonly holderReads: HolderRead[] = [];
  readonly commands: Command[] = [];
  /** Short periods in which the agent of a lock's client was absent or responded with 429. */
  readonly interruptions: (Period & { readonly client: string })[] = [];
  /** Attempts to create a session on an agent that has just joined. */
  readonly firstSessions: Call[] = [];
  readonly nonGrowingCalls: NonGrowingCall[] = [];
  /** The time after which no client deleted any key. */
  deletesEndedMs = Number.POSITIVE_INFINITY;
}

/** What happened to the cluster, as far as a guarantee depends on it. */
export interface Conditions {
  readonly restores: readonly Restore[];
  /** Periods without faults or their aftermath. */
  readonly calm: readonly Period[];
  /** How long a calm cluster may take to wake a watcher. */
  readonly wakeWithinMs: number;
}
