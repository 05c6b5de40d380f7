import type { RaftNode } from "../../cluster/raft/index.ts";
import { type Clock, type Counter, FairQueue } from "../../lib/platform/index.ts";
import { LruCache } from "../../lib/util/collections/lru-cache.ts";
import type { KvorumError } from "../../lib/util/errors.ts";
import { flattenString } from "../../lib/util/flat-string.ts";
import type { Scope } from "../../lib/util/scope.ts";
import {
  DATA_WRITE,
  getPartLabel,
  type KvWriteOp,
  type TxnOp,
  type WriteLabel,
  type WriteLabels,
} from "../../model/index.ts";
import type { PlanGroup, PlanStep, WorkloadChange } from "../../model/workload/index.ts";
import type { QuotaSettings } from "../interfaces.ts";
import {
  type Command,
  type CommandBodies,
  type CommandGrowth,
  type CommandType,
  type ConditionalCommandType,
  estimateGrowth,
  isConditionalCommand,
  measureKvEntry,
  type RowGrowth,
} from "../state/index.ts";
import { TenantShare } from "../workloads/tenant-share.ts";
import { DiskLimit } from "./disk-limit.ts";
import { type Charge, QuotaLedger, type Reservation, type SizeLimit } from "./ledger.ts";
import { MEMORY_LIMIT_ID, MemoryLimit, type StoreQuotaOptions } from "./memory-limit.ts";
import { PrefixLimit } from "./prefix-limit.ts";

/** How long after a lock the writes beside it count as a part of the election. */
const TAKEOVER_WINDOW_MS = 60_000;
const MAX_RECENT_LOCKS = 1024;

type ConditionalBody = CommandBodies[ConditionalCommandType];

/**
 * Admits commands by their class and by the limits on the rows that they grow. The leader asks
 * before it proposes a command, so the log and the state machine know nothing of the quota.
 */
export class StoreQuota implements Disposable {
  readonly memory: MemoryLimit;
  readonly tenants: TenantShare;
  readonly recentLocks: RecentLocks;
  readonly #options: StoreQuotaOptions;
  readonly #disk: DiskLimit;
  readonly #ledger = new QuotaLedger((row) => this.#listLimits(row));
  readonly #nonGrowing: NonGrowingWrites;
  readonly #refusals: Counter;
  readonly #gauges: Disposable | undefined;
  #prefixes: readonly PrefixLimit[] = [];
  /** Size of the KV writes in flight that were too far below every limit to need the ledger. */
  #plainBytes = 0;
  /** The operations of the in-flight transaction that fits only because it also deletes data. */
  #freeingOps: readonly TxnOp[] = [];
  #stateGeneration = 0;

  constructor(options: StoreQuotaOptions) {
    const { state, raft, platform, settings } = options;
    const { metrics, clock } = platform;
    this.#options = options;
    this.#refusals = metrics.counter("store.quota_refused", "Writes refused by the store quota");
    this.memory = new MemoryLimit(
      options,
      this.#refusals,
      () => this.#plainBytes + this.#ledger.getTotal(MEMORY_LIMIT_ID),
    );
    this.tenants = new TenantShare(state, this.memory);
    this.recentLocks = new RecentLocks(clock);
    this.#disk = new DiskLimit(state, raft, clock);
    this.#nonGrowing = new NonGrowingWrites(raft, clock);
    const size = metrics.gauge("store.size_bytes", "Estimated memory of the store in bytes");
    const quota = metrics.gauge("store.quota_bytes", "Store quota in bytes");
    const alarm = metrics.gauge("store.quota_alarm", "1 while the store is full, else 0");
    this.#gauges = metrics.beforeReading?.(() => {
      const { sizeBytes, quotaBytes, level } = this.memory.getStatus();
      size.set(sizeBytes);
      quota.set(quotaBytes);
      alarm.set(level === "full" ? 1 : 0);
      for (const prefix of this.#prefixes) prefix.report(metrics);
    });
    this.configure(settings);
  }

  configure({ storeQuotaBytes = 0, kvPrefixQuotaBytes = {} }: QuotaSettings): void {
    const { state, platform } = this.#options;
    for (const prefix of this.#prefixes) prefix.report(platform.metrics, { isRemoved: true });
    this.#prefixes = Object.entries(kvPrefixQuotaBytes)
      .filter(([, bytes]) => bytes > 0)
      .map(([name, bytes]) => new PrefixLimit(state, name, bytes));
    this.memory.configure(storeQuotaBytes);
  }

  listNearlyFullPrefixes(): readonly string[] {
    return this.#prefixes.filter(({ isNearlyFull }) => isNearlyFull).map(({ name }) => name);
  }

  /** Starts a leadership term. The state must be up to date. */
  start(term: Scope): void {
    this.memory.start(term);
    term.defer(() => {
      this.#ledger.forgetRows();
      this.tenants.forgetRefusal();
    });
  }

  /**
   * Reserves room for a command. The caller passes the result to `release` when the proposal
   * settles. Throws an error with code `quota` if the command does not fit. Returns `undefined` if
   * only its estimate does not; the caller then uses `proposeByNetGrowth`.
   */
  reserve<T extends CommandType>(
    type: T,
    body: CommandBodies[T],
    labels: WriteLabels,
  ): Reservation | number | undefined {
    const disk = this.#disk.find();
    const plainBytes =
      type === "kv.write" && !disk ? this.#reservePlain(body as KvWriteOp) : undefined;
    if (plainBytes !== undefined) return plainBytes;
    const growth = this.#estimate(type, body, labels);
    if (disk && !this.#disk.admitsToLog({ type, body } as Command, growth, labels))
      throw this.#refuse(disk);
    const outcome = this.#ledger.reserve(
      growth.flatMap((row, at) => this.#listCharges(row, getPartLabel(labels, at))),
    );
    if ("release" in outcome) return outcome;
    if (!isConditionalCommand(type)) throw this.#refuse(outcome);
    const decision = this.#decideByNetGrowth(body as ConditionalBody);
    if ("release" in decision) decision.release();
    return undefined;
  }

  release(reserved: Reservation | number): void {
    if (typeof reserved === "number") this.#plainBytes -= reserved;
    else reserved.release();
    const { generation } = this.#options.state;
    if (generation !== this.#stateGeneration) this.#ledger.forgetRows();
    this.#stateGeneration = generation;
    if (this.memory.update()) this.#ledger.sweep();
  }

  /** Returns the result of a command for which `reserve` returned `undefined`. */
  proposeByNetGrowth(
    body: CommandBodies[CommandType],
    caller: string,
    submit: () => Promise<unknown>,
  ): Promise<unknown> {
    const write = body as ConditionalBody;
    return this.#nonGrowing.run({
      caller,
      decide: () => this.#decideByNetGrowth(write),
      commit: async (reservation) => {
        this.#freeingOps = "ops" in write ? write.ops : [];
        try {
          return await submit();
        } finally {
          this.#freeingOps = [];
          this.release(reservation);
        }
      },
    });
  }

  /** Returns the leading groups of each step for which the store has room. */
  trimToFit(steps: readonly PlanStep[]): readonly PlanStep[] {
    const reservations: Reservation[] = [];
    const reserve = (group: PlanGroup): boolean => {
      const charges = group.flatMap(({ change, label }) =>
        this.#listCharges(this.#estimateChange(change, label), label),
      );
      const outcome = this.#ledger.reserve(charges);
      if ("release" in outcome) reservations.push(outcome);
      return "release" in outcome;
    };
    const trimmed = steps.map((step) => {
      const end = step.findIndex((group) => !reserve(group));
      return end === -1 ? step : step.slice(0, end);
    });
    for (const reservation of reservations) reservation.release();
    return trimmed;
  }

  /** Reports whether there is room for `count` changes like this one. */
  hasRoom(change: WorkloadChange, label: WriteLabel, count: number): boolean {
    const row = this.#estimateChange(change, label);
    const total = row && { ...row, bytes: row.bytes * count };
    const outcome = this.#ledger.reserve(this.#listCharges(total, label));
    if ("release" in outcome) outcome.release();
    return "release" in outcome;
  }

  [Symbol.dispose](): void {
    this.#gauges?.[Symbol.dispose]();
  }

  /** Far below every limit, treats a KV write as a new key, which saves a lookup. */
  #reservePlain(write: KvWriteOp): number | undefined {
    if (!("value" in write)) return 0;
    for (const { prefix } of this.#prefixes) if (write.key.startsWith(prefix)) return undefined;
    const bytes = measureKvEntry(write.key, write);
    if (!this.memory.isFarBelowQuota(bytes)) return undefined;
    this.#plainBytes += bytes;
    return bytes;
  }

  #estimate<T extends CommandType>(
    type: T,
    body: CommandBodies[T],
    labels: WriteLabels,
  ): CommandGrowth {
    const isNeutral = (part: number): boolean => getPartLabel(labels, part).class === "neutral";
    return estimateGrowth(this.#options.state.tables, type, body, isNeutral);
  }

  #estimateChange(change: WorkloadChange, label: WriteLabel): RowGrowth | undefined {
    return this.#estimate("swarm.write", { changes: [change], whole: false, at: 0 }, label)[0];
  }

  #listCharges(row: RowGrowth | undefined, label: WriteLabel): readonly Charge[] {
    if (row === undefined || label.class === "neutral") return [];
    // The transaction in flight may delete this row, and an overwrite would then create it again.
    const mayBeFreed = this.#freeingOps.some((op) => mayChangeRow(op, row));
    const bytes = row.bytes + (mayBeFreed ? row.tree.bytesAt(row.key) : 0);
    return bytes > 0 ? [{ bytes, label, row, limits: this.#listLimits(row) }] : [];
  }

  /** Returns the limits on a row, or without one, those on the whole store. */
  #listLimits(row?: RowGrowth): readonly SizeLimit[] {
    const prefixes = this.#prefixes.filter(
      ({ prefix }) => row?.table === "kv" && row.key.startsWith(prefix),
    );
    return [
      this.#disk.find(),
      ...this.memory.listLimits(this.#plainBytes, row?.table === "kv" ? row.key : undefined),
      ...prefixes.map((prefix) => prefix.getLimit()),
      this.tenants.findLimit(row?.namespace),
    ].filter((limit) => limit !== undefined);
  }

  /** Tries out a command, and reserves its net growth as new data. Throws if that does not fit. */
  #decideByNetGrowth(body: ConditionalBody): NetDecision {
    const preview = this.#options.state.preview(
      body,
      this.#prefixes.map(({ prefix }) => prefix),
    );
    if (preview.kind === "fails") return preview;
    const limits = [this.#listLimits(), ...this.#prefixes.map((prefix) => [prefix.getLimit()])];
    const outcome = this.#ledger.reserve(
      preview.addedBytes.map((bytes, at) => ({
        bytes,
        label: DATA_WRITE,
        limits: limits[at] ?? [],
      })),
    );
    if ("release" in outcome) return outcome;
    throw this.#refuse(outcome);
  }

  #refuse(limit: SizeLimit): KvorumError {
    this.#refusals.add(1);
    return limit.refuse();
  }
}

function mayChangeRow(op: TxnOp, { table, key }: RowGrowth): boolean {
  // The removal of a catalog entry extends to the entries that depend on it.
  if (op.kind !== "kv") return ["catalog-nodes", "instances", "checks"].includes(table);
  return table === "kv" && ("prefix" in op.op ? key.startsWith(op.op.prefix) : key === op.op.key);
}

/** The room for a command's net growth, or the result of a command whose condition fails. */
type NetDecision = Reservation | { readonly result: unknown };

interface NonGrowingWrite {
  readonly caller: string;
  readonly decide: () => NetDecision;
  readonly commit: (reservation: Reservation) => Promise<unknown>;
}

/**
 * Gives a write whose estimate exceeds the quota its normal result, if it would not really grow the
 * store: its condition fails, or it deletes as much as it adds.
 */
class NonGrowingWrites {
  readonly #raft: Pick<RaftNode, "readBarrier">;
  readonly #queue: FairQueue;

  constructor(raft: Pick<RaftNode, "readBarrier">, clock: Clock) {
    this.#raft = raft;
    this.#queue = new FairQueue("commits", clock);
  }

  /** Returns the command's result, or rejects with the error of `decide`. */
  async run({ caller, decide, commit }: NonGrowingWrite): Promise<unknown> {
    const attempt = async (onFit: typeof commit): Promise<unknown> => {
      // A failed condition is a read that bypasses the log, so it must be linearizable.
      await this.#raft.readBarrier();
      const decision = decide();
      return "result" in decision ? decision.result : onFit(decision);
    };
    return attempt((reservation) => {
      reservation.release();
      // Concurrent writes could each count the same deletion as freed space.
      return this.#queue.run({ caller }, () => attempt(commit));
    });
  }
}

/**
 * Remembers the directories in which a key was recently locked. A new holder typically announces
 * itself beside its lock, and steps down if it cannot.
 */
class RecentLocks {
  readonly #clock: Clock;
  readonly #deadlines = new LruCache<string, number>(MAX_RECENT_LOCKS);

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  record(key: string): void {
    const end = key.lastIndexOf("/");
    if (end <= 0) return;
    this.#deadlines.set(flattenString(key.slice(0, end)), this.#clock.now() + TAKEOVER_WINDOW_MS);
  }

  /** Returns the key's directory or that directory's parent, if it has a recent lock. */
  findDirectory(key: string): string | undefined {
    if (this.#deadlines.size === 0) return undefined;
    const end = key.lastIndexOf("/");
    return this.#find(key, end) ?? this.#find(key, key.lastIndexOf("/", end - 1));
  }

  #find(key: string, end: number): string | undefined {
    const directory = key.slice(0, Math.max(0, end));
    const deadline = this.#deadlines.peek(directory);
    return deadline !== undefined && this.#clock.now() < deadline ? directory : undefined;
  }
}
