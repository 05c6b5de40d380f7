import type { RaftNode } from "../../cluster/raft/index.ts";
import type { Counter, Logger, Platform } from "../../lib/platform/index.ts";
import { runInBackground } from "../../lib/util/async/background.ts";
import { getErrorMessage, type KvorumError } from "../../lib/util/errors.ts";
import type { Scope } from "../../lib/util/scope.ts";
import type { KvWriteOp, ServerStats, StoreCapacity } from "../../model/index.ts";
import type { TaskRow, TaskSpec, WorkloadChange } from "../../model/workload/index.ts";
import { freeTombstones } from "../free-tombstones.ts";
import type { ServerSettings } from "../interfaces.ts";
import {
  type CommandBodies,
  type CommandType,
  type ConditionalCommandType,
  encodeCommand,
  type Growth,
  isConditionalCommand,
  measureKvEntry,
  type StateStore,
  sumGrowth,
  type WriteOrigin,
} from "../state/index.ts";
import { QuotaAlarm, type QuotaLevel } from "./alarm.ts";
import { getDefaultQuotaBytes, getReserveBytes, getStoreCapacity } from "./capacity.ts";
import { ElectionShare } from "./election-share.ts";
import { findInheritedBytes } from "./inherited-size.ts";
import {
  ALARM_HYSTERESIS_RATIO,
  EARLY_REAP_RATIO,
  NEARLY_FULL_RATIO,
  RESERVE_RECORD_RATIO,
  RESERVE_RESET_RATIO,
  RESERVE_SHARES,
  TASK_SIZE_MARGIN_BYTES,
  VACANCY_RESERVE_RATIO,
} from "./limits.ts";
import { addsData, LowDiskPolicy } from "./low-disk.ts";
import {
  createConcurrentRestoreError,
  createDiskShortageError,
  createQuotaError,
  createRestoreTooLargeError,
  createTenantShareError,
  type QuotaUsage,
} from "./messages.ts";
import { NonGrowingWrites } from "./non-growing-writes.ts";
import {
  buildQuotaRecord,
  QUOTA_RECORD_LOG_VERSION,
  type QuotaRecordName,
  readQuotaRecord,
} from "./records.ts";
import { countGrowingTasks, omitUnreplacedStops, TaskReplacements } from "./replacements.ts";
import { TenantShare } from "./tenant-share.ts";

export interface StoreQuotaOptions {
  readonly settings: Pick<ServerSettings, "id" | "nodeName" | "storeQuotaBytes" | "access">;
  readonly platform: Pick<Platform, "log" | "metrics" | "memory" | "clock">;
  readonly raft: Pick<RaftNode, "status" | "propose" | "readBarrier" | "getDiskShortage">;
  readonly state: StateStore;
  readonly logVersions: { readonly common: number };
}

/** A limit and the name of the server that sets it. */
interface ServerLimit {
  readonly bytes: number;
  readonly server: string;
}

/**
 * Limits the size of the state. The leader checks each command before it proposes it, so the log
 * and the state machine know nothing of the quota.
 */
export class StoreQuota implements Disposable {
  readonly #options: StoreQuotaOptions;
  readonly #logger: Logger;
  readonly #alarm: QuotaAlarm;
  readonly #lowDisk: LowDiskPolicy;
  readonly #tenants: TenantShare;
  readonly #replacements: TaskReplacements;
  readonly #elections = new ElectionShare();
  readonly #refusals: Counter;
  readonly #gauges: Disposable | undefined;
  /** The last capacity that each other server reported to this leader, by ID. */
  readonly #reported = new Map<string, StoreCapacity & { readonly name: string }>();
  readonly #nonGrowing: NonGrowingWrites;
  /** The quota setting, or 0 for the default. */
  #configuredBytes = 0;
  /** See `findInheritedBytes`. It is remembered, because restoring a backup drops its record. */
  #inheritedBytes = 0;
  #quota: ServerLimit = { bytes: 0, server: "" };
  #restoreLimit: ServerLimit = { bytes: 0, server: "" };
  /**
   * Where the reserve starts. This is the quota, unless the store was already larger when it was
   * first opened with this quota. Such a store still needs room for upkeep.
   */
  #reserveStartBytes = 0;
  /** Growth of the commands that were proposed and are not applied yet. */
  #pendingBytes = 0;
  /** Size of the states that are being restored. */
  #restoringBytes = 0;
  /** The last namespace whose write exceeded the tenants' share in this term. */
  #refusedTenant: string | undefined;
  #isLeading = false;
  #isReaping = false;
  #isRecording = false;
  /** The state index at which the alarm was last updated. */
  #checkedIndex = -1;

  constructor(options: StoreQuotaOptions) {
    const { platform, settings } = options;
    this.#options = options;
    this.#logger = platform.log.logger.named("server").named("quota");
    this.#alarm = new QuotaAlarm(this.#logger);
    this.#lowDisk = new LowDiskPolicy(options.state, platform.clock);
    this.#tenants = new TenantShare(options.state);
    this.#replacements = new TaskReplacements(options.state);
    this.#nonGrowing = new NonGrowingWrites(options.state, options.raft, platform.clock);
    const { metrics } = platform;
    this.#refusals = metrics.counter("store.quota_refused", "Writes refused by the store quota");
    const size = metrics.gauge("store.size_bytes", "Estimated memory of the store in bytes");
    const quota = metrics.gauge("store.quota_bytes", "Store quota in bytes");
    const alarm = metrics.gauge("store.quota_alarm", "1 while the store is full, else 0");
    this.#gauges = metrics.beforeReading?.(() => {
      const { sizeBytes, quotaBytes, level } = this.getStatus();
      size.set(sizeBytes);
      quota.set(quotaBytes);
      alarm.set(level === "full" ? 1 : 0);
    });
    this.configure(settings.storeQuotaBytes ?? 0);
  }

  /** This server's capacity, which it reports to the leader. */
  get ownCapacity(): StoreCapacity {
    const { state, platform } = this.#options;
    const defaultBytes = getDefaultQuotaBytes(platform.memory);
    this.#inheritedBytes = findInheritedBytes(state, defaultBytes) ?? this.#inheritedBytes;
    return getStoreCapacity(platform.memory, this.#configuredBytes, this.#inheritedBytes);
  }

  /** Whether the store exceeds the default quota only because it predates quotas. */
  get usesInheritedRoom(): boolean {
    if (this.#configuredBytes > 0 || this.#inheritedBytes === 0) return false;
    return this.#options.state.sizeBytes > getDefaultQuotaBytes(this.#options.platform.memory);
  }

  /** Size of the largest state that every server can restore beside the current one. */
  get restoreRoomBytes(): number {
    const usedBytes = this.#options.state.sizeBytes + this.#pendingBytes + this.#restoringBytes;
    return Math.max(0, this.#restoreLimit.bytes - usedBytes);
  }

  /** Returns the current usage. A follower knows only its own quota. */
  getStatus(): QuotaUsage & { readonly level: QuotaLevel } {
    this.#updateLimits();
    const usage = this.#getUsage();
    this.#alarm.update(usage);
    return { ...usage, level: this.#alarm.level };
  }

  /** Returns the namespace that the tenants' share last refused, while it has almost no room. */
  findFullTenant(): string | undefined {
    const tenant = this.#refusedTenant;
    const { namespaceBytes } = this.#options.state.tables.objects;
    if (tenant === undefined || namespaceBytes.get(tenant) === undefined) return undefined;
    const margin: Growth = { bytes: this.#quota.bytes * ALARM_HYSTERESIS_RATIO, priority: "data" };
    return this.#exceedsTenantShare(margin, 0, tenant) ? tenant : undefined;
  }

  /** Sets this server's quota. With 0, it is derived from the memory. */
  configure(quotaBytes: number): void {
    const { memory } = this.#options.platform;
    const safeBytes = getDefaultQuotaBytes(memory);
    if (quotaBytes > safeBytes)
      this.#logger.warn(
        "limits.store_quota_bytes is too high for this server's memory: a full store may be unable to restore its backup, or run out of memory",
        { quota: quotaBytes, safe: safeBytes },
      );
    this.#configuredBytes = quotaBytes;
    this.#updateLimits();
  }

  /** Records the capacity in another server's status. It applies until that server is removed. */
  recordCapacity({ id, name, capacity }: ServerStats): void {
    if (!this.#isLeading) return;
    if (capacity === undefined) this.#reported.delete(id);
    else this.#reported.set(id, { ...capacity, name });
    this.#updateLimits();
  }

  /** Starts a leadership term. The state must be up to date. */
  start(term: Scope): void {
    this.#isLeading = true;
    this.#updateLimits();
    this.#placeReserve();
    this.#check();
    term.defer(() => {
      this.#isLeading = false;
      // A follower receives no reports, so it would keep a quota that has since been raised.
      this.#reported.clear();
      this.#replacements.forgetVacancies();
      this.#refusedTenant = undefined;
      this.#updateLimits();
    });
  }

  /**
   * Reserves room for a command and returns its size, which the caller passes to `release` when the
   * proposal settles. Throws an error with code `quota` if the command does not fit. `token`
   * is the ACL token of a command that can belong to a leader election. Returns `undefined`
   * if only the command's estimate exceeds the quota; the caller then uses `proposeUnlessGrowing`.
   */
  reserve<T extends CommandType>(
    type: T,
    body: CommandBodies[T],
    origin: WriteOrigin,
    token?: string,
  ): number | undefined {
    const shortage = this.#options.raft.getDiskShortage();
    const usedBytes = this.#options.state.sizeBytes + this.#pendingBytes;
    if (shortage === undefined) this.#lowDisk.reset();
    else if (!this.#lowDisk.admits({ type, body }, origin, usedBytes))
      throw this.#refuseForDisk(shortage);
    const roughBytes = type === "kv.write" ? measureKvWrite(body as KvWriteOp) : undefined;
    // Far below the quota, treat every KV write as a new key, which saves a lookup.
    if (roughBytes !== undefined && this.#isFarBelowQuota(usedBytes + roughBytes)) {
      this.#pendingBytes += roughBytes;
      return roughBytes;
    }
    let growth = this.#options.state.estimateGrowth(type, body, origin);
    if (type === "swarm.write" && !this.#fits(usedBytes, growth))
      growth = sumGrowth(
        this.#estimateChanges((body as CommandBodies["swarm.write"]).changes, origin),
      );
    if (!this.#fits(usedBytes, growth) || !this.#fitsTokenShare(usedBytes, growth, token)) {
      if (this.#mayNotGrow(type, body)) return undefined;
      throw this.#refuse();
    }
    if (type === "swarm.write" && this.#exceedsTenantShare(growth))
      this.#checkTenants((body as CommandBodies["swarm.write"]).changes, origin);
    if (type === "swarm.write" && origin === "leader")
      this.#trackVacancies((body as CommandBodies["swarm.write"]).changes, usedBytes);
    this.#pendingBytes += growth.bytes;
    return growth.bytes;
  }

  /** Returns the result of a command for which `reserve` returned `undefined`. */
  async proposeUnlessGrowing<T extends CommandType>(
    type: T,
    body: CommandBodies[T],
  ): Promise<unknown> {
    const { raft, logVersions } = this.#options;
    const result = await this.#nonGrowing.run({
      body: body as CommandBodies[ConditionalCommandType],
      commit: () => raft.propose(encodeCommand({ type, body }, logVersions.common)),
      refuse: () => this.#refuse(),
    });
    this.#check();
    return result;
  }

  release(reservedBytes: number): void {
    this.#pendingBytes -= reservedBytes;
    if (this.#options.state.lastIndex !== this.#checkedIndex) this.#check();
  }

  /** Returns the changes of a non-atomic batch that fit, in their order. */
  selectChanges(
    changes: readonly WorkloadChange[],
    origin: WriteOrigin,
  ): readonly WorkloadChange[] {
    const { state } = this.#options;
    const usedBytes = state.sizeBytes + this.#pendingBytes;
    const growths = this.#estimateChanges(changes, origin);
    const isDiskShort = this.#options.raft.getDiskShortage() !== undefined;
    let selected = sumGrowth([]);
    const fitting = changes.filter((change, at) => {
      const growth = sumGrowth(growths.slice(at, at + 1));
      const total = sumGrowth([selected, growth]);
      if (this.#findRefusedTenant(change, growth, selected.bytes) !== undefined) return false;
      if (!this.#fits(usedBytes, total) || (isDiskShort && addsData(total))) return false;
      selected = total;
      return true;
    });
    return omitUnreplacedStops(changes, fitting);
  }

  /** Reports whether there is room to replace all these tasks of one service with `spec`. */
  hasRoomToUpdate(tasks: readonly TaskRow[], spec: TaskSpec): boolean {
    const [first] = tasks;
    const count = first === undefined ? 0 : countGrowingTasks(tasks, spec);
    if (first === undefined || count === 0) return true;
    const { state, raft } = this.#options;
    const { restarts: _restarts, ...row } = first;
    const change = { table: "tasks", seen: 0, put: { ...row, id: "successor", spec } } as const;
    const { bytes, priority } = sumGrowth(state.estimateChangesGrowth([change], "leader"));
    const growth = { bytes: (bytes + TASK_SIZE_MARGIN_BYTES) * count, priority };
    if (raft.getDiskShortage() !== undefined && addsData(growth)) return false;
    const fits = this.#fits(state.sizeBytes + this.#pendingBytes, growth);
    return fits && this.#findRefusedTenant(change, growth, 0) === undefined;
  }

  /**
   * Reserves memory for a restored state until the result is disposed of. Throws an error with code
   * `quota` if it does not fit on every server.
   */
  reserveRestore(bytes: number): Disposable {
    const roomBytes = this.restoreRoomBytes;
    if (bytes > roomBytes) {
      this.#refusals.add(1);
      if (this.#restoringBytes > 0) throw createConcurrentRestoreError();
      throw createRestoreTooLargeError(roomBytes, this.#restoreLimit.server);
    }
    this.#restoringBytes += bytes;
    return {
      [Symbol.dispose]: () => {
        this.#restoringBytes -= bytes;
      },
    };
  }

  [Symbol.dispose](): void {
    this.#gauges?.[Symbol.dispose]();
  }

  #mayNotGrow<T extends CommandType>(type: T, body: CommandBodies[T]): boolean {
    if (!isConditionalCommand(type)) return false;
    const { state } = this.#options;
    const { kind } = state.preview(body as CommandBodies[ConditionalCommandType]);
    // An overwrite in flight can undo a deletion. The ceiling bounds what such races add up to.
    const marginBytes = getReserveBytes(this.#quota.bytes) * RESERVE_RESET_RATIO;
    const isBelowCeiling = state.sizeBytes <= this.#reserveStartBytes + marginBytes;
    return kind === "fails" || (kind === "fits" && isBelowCeiling);
  }

  /** Estimates a batch that may not fit. This reads all tasks of the services that it extends. */
  #estimateChanges(changes: readonly WorkloadChange[], origin: WriteOrigin): readonly Growth[] {
    const { state } = this.#options;
    return origin === "leader"
      ? this.#replacements.estimate(changes)
      : state.estimateChangesGrowth(changes, origin);
  }

  /** Tracks emptied slots only while room is short, because that reads their services' tasks. */
  #trackVacancies(changes: readonly WorkloadChange[], usedBytes: number): void {
    const bytes = getReserveBytes(this.#quota.bytes) * VACANCY_RESERVE_RATIO;
    if (this.#isFarBelowQuota(usedBytes) && !this.#exceedsTenantShare({ bytes, priority: "data" }))
      this.#replacements.forgetVacancies();
    else this.#replacements.recordVacancies(changes, bytes);
  }

  /** Counts a refused write and returns the error for its caller. */
  #refuse(): KvorumError {
    const usage = this.#getUsage();
    this.#refusals.add(1);
    this.#alarm.update(usage, true);
    this.#reapTombstonesEarly();
    return createQuotaError(usage);
  }

  #refuseForDisk(shortage: string): KvorumError {
    this.#refusals.add(1);
    return createDiskShortageError(shortage);
  }

  #getUsage(): QuotaUsage {
    const { bytes: quotaBytes, server } = this.#quota;
    return { sizeBytes: this.#options.state.sizeBytes, quotaBytes, server };
  }

  #isFarBelowQuota(bytes: number): boolean {
    return this.#restoringBytes === 0 && bytes < this.#quota.bytes * NEARLY_FULL_RATIO;
  }

  #fits(usedBytes: number, { bytes, priority }: Growth): boolean {
    if (bytes === 0) return true;
    const totalBytes = usedBytes + bytes;
    const crowdsRestore =
      this.#restoringBytes > 0 && totalBytes + this.#restoringBytes > this.#restoreLimit.bytes;
    if (crowdsRestore && (priority === "data" || priority === "generated")) return false;
    if (priority === "data") return totalBytes <= this.#quota.bytes;
    const shareBytes = getReserveBytes(this.#quota.bytes) * RESERVE_SHARES[priority];
    return totalBytes <= this.#reserveStartBytes + shareBytes;
  }

  #fitsTokenShare(usedBytes: number, { bytes, priority }: Growth, token?: string): boolean {
    if (priority !== "election" || token === undefined) return true;
    if (this.#options.settings.access?.enabled !== true) return true;
    return this.#elections.trySpend(token, bytes, {
      usedBytes: usedBytes - this.#reserveStartBytes,
      reserveBytes: getReserveBytes(this.#quota.bytes),
    });
  }

  #exceedsTenantShare(growth: Growth, earlierBytes = 0, namespace?: string): boolean {
    const pendingBytes = this.#pendingBytes + earlierBytes;
    return this.#tenants.isExceeded(growth, this.#quota.bytes, pendingBytes, namespace);
  }

  /** Throws an error with code `quota` if a change of the batch exceeds the tenants' share. */
  #checkTenants(changes: readonly WorkloadChange[], origin: WriteOrigin): void {
    const growths = this.#estimateChanges(changes, origin);
    let earlierBytes = 0;
    for (const [at, change] of changes.entries()) {
      const growth = sumGrowth(growths.slice(at, at + 1));
      const tenant = this.#findRefusedTenant(change, growth, earlierBytes);
      if (tenant !== undefined) {
        this.#refusals.add(1);
        this.#refusedTenant = tenant;
        throw createTenantShareError(tenant);
      }
      earlierBytes += growth.bytes;
    }
  }

  #findRefusedTenant(
    change: WorkloadChange,
    growth: Growth,
    earlierBytes: number,
  ): string | undefined {
    if (!this.#exceedsTenantShare(growth, earlierBytes)) return undefined;
    const tenant = this.#tenants.findTenant(change);
    return this.#exceedsTenantShare(growth, earlierBytes, tenant) ? tenant : undefined;
  }

  /** Takes the lowest limits among this server and the others in the Raft configuration. */
  #updateLimits(): void {
    const { raft, settings } = this.#options;
    const { servers } = raft.status().configuration;
    for (const id of this.#reported.keys())
      if (!servers.some((server) => server.id === id)) this.#reported.delete(id);
    const capacities = [
      { ...this.ownCapacity, name: settings.nodeName },
      ...this.#reported.values(),
    ];
    const findLowest = (field: keyof StoreCapacity): ServerLimit => {
      const lowest = capacities.reduce((a, b) => (b[field] < a[field] ? b : a));
      return { bytes: lowest[field], server: lowest.name };
    };
    const previousBytes = this.#quota.bytes;
    this.#quota = findLowest("quotaBytes");
    this.#restoreLimit = findLowest("restoreBytes");
    if (this.#quota.bytes === previousBytes) return;
    this.#placeReserve();
    this.#check();
  }

  #placeReserve(): void {
    const { sizeBytes, quotaBytes } = this.#getUsage();
    const { state, logVersions } = this.#options;
    // Without a record, a store above the quota has not used a reserve yet, unless the cluster
    // cannot store the record.
    const unrecordedBytes = logVersions.common < QUOTA_RECORD_LOG_VERSION ? 0 : sizeBytes;
    const startBytes = Math.max(
      quotaBytes,
      readQuotaRecord(state, "quota-reserve") ?? unrecordedBytes,
    );
    const isFarAbove = sizeBytes > startBytes + getReserveBytes(quotaBytes) * RESERVE_RESET_RATIO;
    this.#reserveStartBytes = isFarAbove ? sizeBytes : startBytes;
  }

  /** Replicates a size if its record is missing or out of date. */
  #record(name: QuotaRecordName, bytes: number): void {
    const { raft, state, platform, logVersions } = this.#options;
    if (!this.#isLeading || this.#isRecording) return;
    const version = logVersions.common;
    if (version < QUOTA_RECORD_LOG_VERSION) return;
    const movedBytes = Math.abs((readQuotaRecord(state, name) ?? 0) - bytes);
    if (movedBytes <= getReserveBytes(this.#quota.bytes) * RESERVE_RECORD_RATIO) return;
    this.#isRecording = true;
    const body = buildQuotaRecord(name, bytes, Math.floor(platform.clock.wall()));
    const record = async (): Promise<void> => {
      try {
        await raft.propose(encodeCommand({ type: "config.write", body }, version));
      } finally {
        this.#isRecording = false;
      }
    };
    runInBackground(record(), (error) =>
      this.#logger.warn("Failed to write a quota record", { name, error: getErrorMessage(error) }),
    );
  }

  /** Updates the alarm and the reserve after the size or the quota has changed. */
  #check(): void {
    this.#checkedIndex = this.#options.state.lastIndex;
    const usage = this.#getUsage();
    this.#alarm.update(usage);
    const { sizeBytes, quotaBytes } = usage;
    this.#reserveStartBytes = Math.max(quotaBytes, Math.min(this.#reserveStartBytes, sizeBytes));
    if (this.#inheritedBytes > 0) this.#record("quota-inherited", this.#inheritedBytes);
    if (sizeBytes > quotaBytes) this.#record("quota-reserve", this.#reserveStartBytes);
    if (this.#alarm.level !== "ok") this.#reapTombstonesEarly();
  }

  /** Frees the memory of deleted keys now, if it matters, instead of after the tombstones' TTL. */
  #reapTombstonesEarly(): void {
    const { raft, state, logVersions } = this.#options;
    if (!this.#isLeading || this.#isReaping) return;
    if (state.tombstoneBytes <= this.#quota.bytes * EARLY_REAP_RATIO) return;
    this.#isReaping = true;
    const reap = async (): Promise<void> => {
      try {
        await freeTombstones(raft, logVersions.common, state.lastIndex);
      } finally {
        this.#isReaping = false;
      }
      this.#check();
    };
    runInBackground(reap(), (error) =>
      this.#logger.warn("Failed to delete tombstones", { error: getErrorMessage(error) }),
    );
  }
}

/** Returns the most that a KV write can add. */
function measureKvWrite(write: KvWriteOp): number {
  return "value" in write ? measureKvEntry(write.key, write.value) : 0;
}
