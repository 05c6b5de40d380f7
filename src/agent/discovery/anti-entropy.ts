import type { Job, Logger, Platform } from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { mapConcurrently } from "../../lib/util/async/concurrency-limiter.ts";
import { asPromise } from "../../lib/util/async/maybe-async.ts";
import { groupBy } from "../../lib/util/collections/maps.ts";
import { deepEqual } from "../../lib/util/deep-equal.ts";
import { quoteGoString } from "../../lib/util/encoding/go-quote.ts";
import { isQuotaError, KvorumError } from "../../lib/util/errors.ts";
import {
  DEFAULT_READ_OPTIONS,
  getMaintenanceCheckId,
  isMaintenanceMode,
  type LocalCheck,
  type MethodRequest,
  type ReadOptions,
  type RemovedCatalogIds,
  type RpcBackend,
} from "../../model/index.ts";
import {
  adoptCatalogStatuses,
  isMarkedFailed,
  isSameCatalogNode,
  type LocalNodeInfo,
  markCatalogDifferences,
} from "./catalog-diff.ts";
import {
  CATALOG_SYNC_CONCURRENCY,
  FULL_SYNC_RETRY_DELAY_MS,
  FULL_SYNC_SCALE_THRESHOLD_NODES,
  NO_SERVER_RETRY_DELAY_MS,
  SERVER_JOIN_RESYNC_DELAY_MS,
  SERVER_JOIN_SYNC_JITTER_MS,
  SYNC_JITTER_PER_MEMBER_MS,
} from "./limits.ts";
import type { CheckEntry, LocalState, RemovalTarget, ServiceEntry } from "./local-state.ts";
import type { MaintenanceManager } from "./maintenance.ts";
import type { PersistedMaintenanceEnd } from "./registration-files.ts";
import {
  buildDeregistrationCutoffs,
  EMPTY_REMOVED_CATALOG_IDS,
  isWriteOutcomeUnknown,
} from "./removal-cutoffs.ts";
import { SyncWaiters } from "./sync-waiters.ts";

export interface AntiEntropyOptions {
  readonly node: LocalNodeInfo;
  readonly local: LocalState;
  /** See `LocalAgentOptions.isTakeover`. */
  readonly isTakeover?: boolean | undefined;
  readonly backend: Pick<RpcBackend, "call">;
  readonly platform: Pick<Platform, "clock" | "random" | "jobs">;
  readonly logger: Logger;
  /** Returns the size of the LAN pool. Larger pools run full syncs less often. */
  readonly members: () => number;
  readonly intervalMs: number;
  readonly isTask?: (serviceId: string) => boolean | undefined;
  /** Returns the agent's own token, with which it reports on the instances in the catalog. */
  readonly nodeToken: () => string;
  /**
   * Returns the ACL token to use when a service or check was registered without one. If the result
   * is empty, the agent token is used.
   */
  readonly serviceToken: (
    registering: { readonly serviceId: string } | { readonly checkId: string },
  ) => string;
  /**
   * Removes the local state and files of a service or check that was permanently removed from the
   * catalog. Only one of `serviceId` and `checkId` is set.
   */
  readonly drop: (target: RemovalTarget) => Promise<void>;
  readonly maintenance: Pick<
    MaintenanceManager,
    "knows" | "isKept" | "adopt" | "listEnds" | "confirmStart" | "confirmEnd"
  >;
}

/**
 * `full`: the initial full sync is about to run.
 *
 * `partial`: local changes are written immediately. The next full sync runs after the interval, or
 * soon after a server joins.
 *
 * `retry`: a full sync failed. It is retried after a delay, or soon after a server joins.
 */
export type SyncState = "full" | "partial" | "retry";

/**
 * Keeps this node's catalog entries in sync with the agent's local state, like Consul's
 * anti-entropy.
 */
export class AntiEntropy implements Disposable {
  readonly #options: AntiEntropyOptions;
  readonly #job: Job;
  readonly #waiters: SyncWaiters;
  #node: LocalNodeInfo;
  #state: SyncState = "full";
  #timer: Disposable | undefined;
  /** Time of the next full sync, or infinity if none is scheduled. It is 0 before the start. */
  #dueAt = 0;
  #running = false;
  /** Whether the local state changed during the current sync. */
  #changedDuringSync = false;
  /** Whether a full sync became due during the current sync. */
  #fullDue = false;
  /**
   * Whether a server joined or a leader was elected while the current sync was running. In that
   * case, the sync may have read outdated data from the catalog.
   */
  #serverUpDuringSync = false;
  /**
   * Whether the next full sync must read from the leader. A lagging server may not yet have applied
   * the change that triggered the sync.
   */
  #readFromLeader = false;
  #stopped = false;
  /** The time of the first denial since the last complete sync. */
  #deniedSince: number | undefined;
  readonly #subscription: Disposable;
  /** Whether the catalog's node entry matches the local one. */
  #nodeInSync = false;
  #hasCompared = false;

  constructor(options: AntiEntropyOptions) {
    this.#options = options;
    this.#job = options.platform.jobs.add({ name: "catalog sync" });
    this.#waiters = new SyncWaiters(options.platform.clock);
    this.#node = options.node;
    this.#subscription = options.local.onChange(() => this.#changed());
  }

  get state(): SyncState {
    return this.#state;
  }

  /** Starts with a full sync. */
  start(): void {
    this.#cancelFullSync();
    this.#scheduleFullSync(0);
  }

  /**
   * Resolves when the catalog has the local changes so far, or has refused them. It also resolves if
   * the servers are silent for a short time, and from then on at once until they answer.
   */
  async waitForCatalog(): Promise<void> {
    if (this.#stopped || this.#waiters.areServersSilent) return;
    // Until a full sync has succeeded, a change starts no sync by itself.
    if (!this.#running && this.#state !== "partial") this.#startFullSync();
    if (this.#running) await this.#waiters.wait(this.#changedDuringSync);
  }

  /** Updates the node metadata. */
  updateMeta(meta: LocalNodeInfo["meta"]): void {
    if (deepEqual(meta, this.#node.meta)) return;
    this.#node = { ...this.#node, meta };
    this.#nodeInSync = false;
    this.#changed();
  }

  /**
   * Schedules an early full sync, even if everything was in sync. Called when a server joins, a
   * leader is elected or a snapshot is restored, since the catalog may have lost registrations. Also
   * called when the agent's tokens change.
   */
  serverUp(): void {
    this.#waiters.recordAnswer();
    this.serverChanged();
  }

  /**
   * Schedules such a sync after a server has changed its tags, as a restarted one does. A server
   * also does that to report an outage, so registrations do not start to wait for the catalog
   * again.
   */
  serverChanged(): void {
    this.#readFromLeader = true;
    // An election brings several such events. Taking the earliest of several random delays would
    // crowd the pool's syncs into the start of the window.
    const isDueSoon = this.#dueAt - this.#options.platform.clock.now() < this.#splayWindowMs();
    if (this.#running) this.#serverUpDuringSync = true;
    else if (!isDueSoon) this.#scheduleFullSync(this.#splayMs());
  }

  /** Starts a full sync with the leader, for a reason that does not concern the whole pool. */
  syncNow(): void {
    this.#readFromLeader = true;
    this.#waiters.recordAnswer();
    this.#scheduleFullSync(0);
  }

  [Symbol.dispose](): void {
    this.#stopped = true;
    this.#job[Symbol.dispose]();
    this.#waiters[Symbol.dispose]();
    this.#timer?.[Symbol.dispose]();
    this.#subscription[Symbol.dispose]();
  }

  /**
   * Schedules a partial sync for a later event-loop tick, so that simultaneous changes are batched.
   */
  #changed(): void {
    if (this.#running) this.#changedDuringSync = true;
    else if (this.#state === "partial" && !this.#stopped) this.#sync(() => this.#partialSync());
  }

  #sync(run: () => Promise<void>): void {
    if (this.#running || this.#stopped) return;
    this.#running = true;
    this.#changedDuringSync = false;
    this.#serverUpDuringSync = false;
    const ended = this.#job.run(run).catch((error: unknown) => {
      crashOnBug(error);
      // Entries that the failed sync did not write stay out of sync until the next full sync.
      const level = isDenial(error) && this.#mayHaveLostTasks() ? "debug" : "error";
      if (!this.#stopped)
        this.#options.logger[level](
          "Failed to sync with the catalog",
          {
            state: this.#state,
            error,
          },
          { isEvidence: level === "error", ...(isDenial(error) && { minRepeats: 2 }) },
        );
      this.#failed(error);
    });
    void ended.then(() => this.#ended());
  }

  /**
   * Reports whether a denial may only mean that a restore has erased tasks, which the node is about
   * to deregister. A denial that lasts until the retry has another cause.
   */
  #mayHaveLostTasks(): boolean {
    const { local, isTask, platform } = this.#options;
    const { services, checks, goneServices, goneChecks } = local.pending();
    const ids = [
      ...services.map(({ value }) => value.id),
      ...checks.map(({ value }) => value.serviceId),
    ];
    const hasChanges = ids.length + goneServices.length + goneChecks.length > 0;
    this.#deniedSince ??= platform.clock.now();
    const isRecent = platform.clock.now() - this.#deniedSince < FULL_SYNC_RETRY_DELAY_MS;
    return isRecent && hasChanges && this.#nodeInSync && ids.every((id) => isTask?.(id) === true);
  }

  #ended(): void {
    this.#running = false;
    if (this.#serverUpDuringSync)
      this.#scheduleFullSync(SERVER_JOIN_RESYNC_DELAY_MS + this.#splayMs());
    if (this.#fullDue) this.#startFullSync();
    else if (this.#changedDuringSync) this.#changed();
    this.#waiters.endPass(this.#running);
  }

  async #fullSync(): Promise<void> {
    const { isFailed } = await this.#compare();
    await this.#write();
    if (isFailed) await this.#reportSync();
    this.#state = "partial";
    this.#changedDuringSync ||= this.#hasWork();
    this.#scheduleFullSync(this.#intervalMs());
  }

  /**
   * Registers the node alone, which tells the leader that it can mark the node as alive again. If
   * that fails, the leader does so after a timeout.
   */
  async #reportSync(): Promise<void> {
    if (this.#stopped) return;
    try {
      await this.#register({ service: undefined, checks: [], token: "" });
    } catch (error) {
      crashOnBug(error);
      this.#options.logger.debug("Failed to report the sync", { error });
    }
  }

  async #partialSync(): Promise<void> {
    await new Promise<void>((resolve) => this.#options.platform.clock.soon(resolve));
    // This pass includes the changes up to here.
    this.#changedDuringSync = false;
    await this.#write();
  }

  /**
   * Schedules a full sync before the regular interval ends. The delay is shorter if no server or
   * leader was available.
   */
  #failed(error: unknown): void {
    const { random } = this.#options.platform;
    // A full store still accepts status changes, and a denied token affects only its own entries.
    // Other changes must not wait for the retry.
    if (isQuotaError(error) || isDenial(error)) this.#state = "partial";
    else if (this.#state !== "partial") this.#state = "retry";
    if (this.#state === "retry") this.#waiters.recordSilence();
    const isUnavailable =
      error instanceof KvorumError && (error.code === "no-leader" || error.code === "unavailable");
    const base = isUnavailable ? NO_SERVER_RETRY_DELAY_MS : FULL_SYNC_RETRY_DELAY_MS;
    this.#scheduleFullSync(base + random.int(base * this.#scale()));
  }

  /** Brings the next full sync forward. Never delays it, or repeated events would prevent it. */
  #scheduleFullSync(ms: number): void {
    const { clock } = this.#options.platform;
    if (this.#stopped || clock.now() + ms >= this.#dueAt) return;
    this.#cancelFullSync();
    this.#dueAt = clock.now() + ms;
    this.#timer = clock.after(ms, () => this.#startFullSync());
  }

  #cancelFullSync(): void {
    this.#timer?.[Symbol.dispose]();
    this.#dueAt = Number.POSITIVE_INFINITY;
  }

  #startFullSync(): void {
    this.#cancelFullSync();
    this.#fullDue = this.#running;
    if (!this.#running) this.#sync(() => this.#fullSync());
  }

  /** Returns the interval plus up to 100% jitter, to spread out agents that started together. */
  #intervalMs(): number {
    const scaled = this.#options.intervalMs * this.#scale();
    return scaled + this.#options.platform.random.int(Math.max(1, Math.trunc(scaled)));
  }

  /**
   * Returns a random delay for the sync that follows a server join, so that the agents of a large
   * pool do not all query the new server simultaneously. The delay is negligible in a small pool.
   */
  #splayMs(): number {
    return this.#options.platform.random.int(this.#splayWindowMs());
  }

  #splayWindowMs(): number {
    const proportionalMs = this.#options.members() * SYNC_JITTER_PER_MEMBER_MS;
    return Math.max(1, Math.min(SERVER_JOIN_SYNC_JITTER_MS * this.#scale(), proportionalMs));
  }

  #scale(): number {
    const members = this.#options.members();
    return members <= FULL_SYNC_SCALE_THRESHOLD_NODES
      ? 1
      : Math.ceil(Math.log2(members / FULL_SYNC_SCALE_THRESHOLD_NODES)) + 1;
  }

  #hasWork(): boolean {
    const { services, checks, goneServices, goneChecks } = this.#options.local.pending();
    const ends = this.#options.maintenance.listEnds();
    return [services, checks, goneServices, goneChecks, ends].some(({ length }) => length > 0);
  }

  async #compare(): Promise<{ readonly isFailed: boolean }> {
    const { backend, local, maintenance, platform } = this.#options;
    const node = this.#node;
    const readAt = platform.clock.wall();
    // With `stale` consistency, any server that is not far behind the leader may respond. This
    // spreads the load of the agents' periodic full syncs.
    const consistency = this.#readFromLeader ? "default" : "stale";
    const options: ReadOptions = { ...DEFAULT_READ_OPTIONS, consistency, maxStaleMs: 2_000 };
    this.#readFromLeader = false;
    const request = { node: node.node, byOwner: true, options };
    const found = await backend.call("Catalog.NodeServices", request);
    const { value: checks } = await backend.call("Health.Node", request);
    this.#waiters.recordAnswer();
    const unknownModes = checks.filter(
      (check) => isMaintenanceMode(check) && !maintenance.knows(check.serviceId),
    );
    // A stale read could bring back a maintenance that this agent has just ended.
    if (unknownModes.length > 0 && consistency === "stale") {
      this.#readFromLeader = true;
      return this.#compare();
    }
    for (const check of unknownModes) maintenance.adopt(check, readAt);
    // Compare with the latest local node info, because the node metadata may have changed during
    // the queries.
    this.#nodeInSync = found.value !== undefined && isSameCatalogNode(found.value.node, this.#node);
    if (found.value !== undefined) await this.#claimName(found.value.node);
    if (!this.#hasCompared) adoptCatalogStatuses(local, checks, this.#options.isTakeover);
    this.#hasCompared = true;
    const removing = new Map(local.pending().goneServices);
    markCatalogDifferences(local, {
      services: found.value?.services ?? [],
      checks: checks as readonly LocalCheck[],
    });
    for (const [id] of local.pending().goneServices) if (!removing.has(id)) this.#logStray(id);
    return { isFailed: isMarkedFailed(checks) };
  }

  /** One removal is ordinary, as after a restart. A second means that a caller wants the service. */
  #logStray(service: string): void {
    this.#options.logger.info(
      "Removing a service that is in this node's catalog entry, but not registered with its agent",
      { service },
      { isEvidence: true, subject: service, minRepeats: 2 },
    );
  }

  /**
   * Registers the node first if another machine has its name, because a sync would delete that
   * machine's services. The servers refuse this while the other machine is alive.
   */
  async #claimName({ id, address }: Pick<LocalNodeInfo, "id" | "address">): Promise<void> {
    if (id === "" || address === this.#node.address) return;
    await this.#register({ service: undefined, checks: [], token: "" }).catch((error: unknown) => {
      // A service's own token may still be allowed to register the node.
      if (!isDenial(error)) throw error;
    });
  }

  async #write(): Promise<void> {
    const { local, maintenance } = this.#options;
    const { services, checks, goneServices } = local.pending();
    const byService = groupBy(checks, ({ value }) => value.serviceId);
    const nodeChecks = byService.get("") ?? [];
    const errors: unknown[] = [];
    const includesNode = !this.#nodeInSync;
    const writeEach = <T>(items: readonly T[], write: (item: T) => Promise<void>) =>
      mapConcurrently(items, CATALOG_SYNC_CONCURRENCY, async (item) => {
        try {
          await write(item);
        } catch (error) {
          errors.push(error); // A failure does not stop the other writes.
        }
      });
    await writeEach(goneServices, ([id, token]) => this.#removeService(id, token));
    // The node's checks decide the health of every instance, so no instance may appear before them.
    // A refusal would not go away by waiting, and must not hold back all services.
    const earlierErrors = errors.length;
    await writeEach(nodeChecks, (entry) => this.#writeCheck(entry));
    const outage = errors
      .slice(earlierErrors)
      .find((error) => !isDenial(error) && !isQuotaError(error));
    if (outage !== undefined) throw outage;
    await writeEach(services, (entry) =>
      this.#writeService(entry, byService.get(entry.value.id) ?? []),
    );
    // Re-read the pending checks, because some were written together with their service.
    const otherChecks = local.pending().checks.filter((entry) => !nodeChecks.includes(entry));
    await writeEach(otherChecks, (entry) => this.#writeCheck(entry));
    // An instance whose removal has failed must not return to service meanwhile.
    const unwritten = new Set(local.pending().goneServices.map(([id]) => id));
    const ends = maintenance.listEnds().filter(({ serviceId }) => !unwritten.has(serviceId));
    await writeEach(ends, (end) => this.#endMaintenance(end));
    await writeEach(local.pending().goneChecks, ([id, token]) => this.#removeCheck(id, token));
    if (!this.#nodeInSync && errors.every(isDenial))
      await this.#register({ service: undefined, checks: [], token: "" });
    // A service's token may lack permission to write the node, which its next write omits.
    if (includesNode && this.#nodeInSync && errors.some(isDenial)) return this.#write();
    if (errors.length > 0) throw errors[0];
    this.#deniedSince = undefined;
    this.#options.logger.trace("Node is in sync", { node: this.#node.node });
  }

  /** Writes a service together with its checks, so that it never appears without them. */
  async #writeService(entry: ServiceEntry, checks: readonly CheckEntry[]): Promise<void> {
    const { local, logger } = this.#options;
    const bundledChecks = checks.filter(({ value }) => local.check(value.checkId) === value);
    const removed = await this.#register({
      service: entry,
      checks: bundledChecks,
      token: entry.token || this.#options.serviceToken({ serviceId: entry.value.id }),
    }).catch(async (error: unknown) => {
      if (!isDenial(error)) throw error;
      await this.#sendCheckStatuses(bundledChecks);
      throw describeDeniedService(entry, error);
    });
    if (removed.services.includes(entry.value.id)) {
      if (local.serviceEntry(entry.value.id) === entry)
        await this.#options.drop({ serviceId: entry.value.id, checkId: "" });
      return;
    }
    local.serviceWritten(entry);
    for (const check of bundledChecks) await this.#handleCheckResult(check, removed);
    logger.info("Synced service", { service: entry.value.id });
  }

  /**
   * Sends the checks of a service whose update was denied, because the catalog may have an earlier
   * version of it. They stay out of sync, so that they are written again with the service.
   */
  async #sendCheckStatuses(checks: readonly CheckEntry[]): Promise<void> {
    if (checks.length === 0) return;
    await this.#register({ service: undefined, checks, token: "" }).catch((error: unknown) => {
      crashOnBug(error);
      this.#options.logger.debug("Failed to sync the checks of a denied service", { error });
    });
  }

  async #writeCheck(entry: CheckEntry): Promise<void> {
    const { value } = entry;
    const service =
      value.serviceId === "" ? undefined : this.#options.local.serviceEntry(value.serviceId);
    // the check cannot be written until its service is in sync
    if (service?.inSync === false) return;
    const token = entry.token || this.#options.serviceToken({ checkId: value.checkId });
    const removed = await this.#register({ service: undefined, checks: [entry], token }).catch(
      (error: unknown) => {
        const isUnknownService = error instanceof KvorumError && error.code === "unknown-service";
        if (service === undefined || !isUnknownService) throw error;
        return undefined;
      },
    );
    if (removed === undefined) return this.#rewriteLostService(value.serviceId);
    // The check's service was removed from the catalog. Send the service's registration again. The
    // server's response indicates whether the agent must also delete the service locally.
    if (removed.services.includes(value.serviceId))
      return this.#options.local.verifyRemoval({ serviceId: value.serviceId, checkId: "" });
    await this.#handleCheckResult(entry, removed);
    this.#options.logger.info("Synced check", { check: value.checkId });
  }

  /**
   * Registers a service and its checks in the catalog again, then schedules a full sync. Called
   * when the catalog has lost the service, for example after a snapshot restore.
   */
  async #rewriteLostService(serviceId: string): Promise<void> {
    const { local } = this.#options;
    local.markServiceOutOfSync(serviceId);
    for (const { checkId } of local.getChecksByService(serviceId))
      local.markCheckOutOfSync(checkId);
    const service = local.serviceEntry(serviceId);
    if (service === undefined) return;
    await this.#writeService(
      service,
      local.pending().checks.filter(({ value }) => value.serviceId === serviceId),
    );
    this.#fullDue = true;
  }

  async #handleCheckResult(entry: CheckEntry, removed: RemovedCatalogIds): Promise<void> {
    const { local, drop, maintenance } = this.#options;
    const id = entry.value.checkId;
    if (removed.checks.includes(id)) {
      if (local.checkEntry(id) === entry) await drop({ serviceId: "", checkId: id });
      return;
    }
    if (isMaintenanceMode(entry.value) && local.check(id) === entry.value)
      maintenance.confirmStart(entry);
    local.checkWritten(entry);
  }

  async #register({ service, checks, token }: WriteBatch): Promise<RemovedCatalogIds> {
    const { backend, local, nodeToken, platform } = this.#options;
    const node = this.#node;
    const registration = {
      node,
      skipNodeUpdate: this.#nodeInSync,
      service: service?.value,
      checks: checks.map(({ value }) => value),
    };
    const startedAt = platform.clock.wall();
    const request = {
      registration,
      heeds: buildDeregistrationCutoffs(service, checks),
      sentAt: startedAt,
      nodeToken: nodeToken(),
      options: { datacenter: "", token },
    };
    const removed = await asPromise(() => backend.call("Catalog.Register", request)).catch(
      (error: unknown) => {
        if (isWriteOutcomeUnknown(error)) local.markMaybeWritten(service, checks, startedAt);
        throw error;
      },
    );
    this.#waiters.recordAnswer();
    if (node === this.#node) this.#nodeInSync = true;
    if (removed?.hasMaintenance && !this.#options.maintenance.knows(service?.value.id ?? ""))
      this.serverUp();
    return removed ?? EMPTY_REMOVED_CATALOG_IDS;
  }

  async #removeService(id: string, token: string): Promise<void> {
    const { local, logger, maintenance } = this.#options;
    if (id === "") return;
    // After a rebuild, the program has yet to register the instance again.
    const keepsMaintenance = local.isStray(id) || maintenance.isKept(id);
    const target = { serviceId: id, checkId: "", ...(keepsMaintenance && { keepsMaintenance }) };
    await this.#deregister(target, token);
    local.serviceRemoved(id);
    logger.info("Deregistered service", { service: id });
  }

  async #removeCheck(id: string, token: string): Promise<void> {
    const { local, logger } = this.#options;
    await this.#deregister({ serviceId: "", checkId: id }, token);
    local.checkRemoved(id);
    logger.info("Deregistered check", { check: id });
  }

  async #endMaintenance(end: PersistedMaintenanceEnd): Promise<void> {
    const { maintenance, platform } = this.#options;
    const checkId = getMaintenanceCheckId(end.serviceId);
    const requestAgeMs = Math.max(0, platform.clock.wall() - end.at);
    await this.#deregister({ serviceId: "", checkId, requestAgeMs }, end.token);
    maintenance.confirmEnd(end);
    // A start may have overtaken a delayed end, and its announcement may have been lost too.
    if (requestAgeMs > NO_SERVER_RETRY_DELAY_MS) this.serverUp();
  }

  async #deregister(target: Deregistration, token: string): Promise<void> {
    const { backend, local, nodeToken } = this.#options;
    await backend.call("Catalog.Deregister", {
      node: this.#node.node,
      ...target,
      ...(local.isExpired(target.serviceId) && { isExpired: true }),
      byOwner: true,
      nodeToken: nodeToken(),
      options: { datacenter: "", token },
    });
    this.#waiters.recordAnswer();
  }
}

/** Adds the service and the remedy to a denial, because `status` shows only this message. */
function describeDeniedService({ value }: ServiceEntry, error: KvorumError): KvorumError {
  const service = quoteGoString(value.id);
  const message = `${error.message}. Register the service ${service} again, with a token that may write it`;
  return new KvorumError("permission-denied", message, { cause: error, detail: error.detail });
}

function isDenial(error: unknown): error is KvorumError {
  return error instanceof KvorumError && error.code === "permission-denied";
}

type Deregistration = Pick<
  MethodRequest<"Catalog.Deregister">,
  "serviceId" | "checkId" | "keepsMaintenance" | "requestAgeMs"
>;

interface WriteBatch {
  readonly service: ServiceEntry | undefined;
  readonly checks: readonly CheckEntry[];
  readonly token: string;
}
