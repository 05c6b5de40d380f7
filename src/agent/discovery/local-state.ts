import type { Clock, MonotonicMs, RandomSource } from "../../lib/platform/index.ts";
import { SetMap } from "../../lib/util/collections/set-map.ts";
import { deepEqual } from "../../lib/util/deep-equal.ts";
import { Listeners } from "../../lib/util/listeners.ts";
import {
  type CheckTransition,
  IGNORE_TOMBSTONES_TIMESTAMP,
  type LocalCheck,
  type LocalService,
} from "../../model/index.ts";

/** Number of status changes, with their output, retained per check. */
const CHECK_HISTORY_MAX_ENTRIES = 10;
/**
 * Maximum delay before the first output of a failing check is synced. As in Consul, a service that
 * is only starting causes no write, but an operator soon sees why a broken one fails.
 */
const FIRST_FAILURE_OUTPUT_DELAY_MS = 15_000;

/** A local service or check with its catalog sync state. */
interface Entry<T> {
  readonly value: T;
  /** The ACL token, or empty to use the agent's. */
  readonly token: string;
  /** Whether the catalog's copy matches the local one. */
  readonly inSync: boolean;
  /**
   * The cutoff time for catalog deregistrations (see `DeregistrationCutoffs`). If the entry was
   * deregistered from the catalog after this time, the agent deletes its local copy instead of
   * registering it again.
   *
   * The value is `IGNORE_TOMBSTONES_TIMESTAMP` for a new entry, and 0 for a synced entry. It is a
   * real timestamp only if the entry was restored from disk or if a catalog write got no response.
   */
  readonly removalCutoff: number;
  /** Unix time in milliseconds. */
  readonly registeredAt: number;
}
export type ServiceEntry = Entry<LocalService>;
export interface CheckEntry extends Entry<LocalCheck> {
  /**
   * The time at which the check became critical. It is `undefined` if the check is not critical or
   * has not reported a result since it started.
   */
  readonly criticalSince: MonotonicMs | undefined;
  /** Recent status changes, oldest first. */
  readonly transitions: readonly CheckTransition[];
}

export interface LocalStateOptions {
  readonly clock: Clock;
  readonly random: RandomSource;
  /**
   * Output-only changes are synced after 0.5 to 1.5 times this interval, or immediately if it is 0.
   */
  readonly checkUpdateIntervalMs: number;
  readonly discardCheckOutput: boolean;
}

/** Identifies a service or a check to remove. */
export interface RemovalTarget {
  readonly serviceId: string;
  readonly checkId: string;
}

/**
 * The authoritative state of this agent's services and checks. Anti-entropy reads the out-of-sync
 * entries with `pending`, writes them to the catalog and records the results here.
 */
export class LocalState {
  readonly #options: LocalStateOptions;
  /** Whether to discard check output from now on. */
  discardOutput: boolean;
  readonly #services = new Map<string, ServiceEntry>();
  readonly #checks = new Map<string, CheckEntry>();
  /** Index of check IDs by service ID (empty for node checks), which avoids scanning all checks. */
  readonly #checkIds = new SetMap<string, string>();
  /** Entries that were removed locally but may still be in the catalog. */
  readonly #removedServices = new Map<string, string>();
  readonly #expiredServices = new Set<string>();
  readonly #strayServices = new Set<string>();
  readonly #removedChecks = new Map<
    string,
    { readonly token: string; readonly serviceId: string }
  >();
  readonly #dirtyServices = new Set<string>();
  readonly #dirtyChecks = new Set<string>();
  /** Timers for the delayed sync of checks whose output changed but whose status did not. */
  readonly #deferred = new Map<string, Disposable>();
  /** The checks without a result since the agent started. Tracked until `finishStartup`. */
  #awaitingResult: Set<string> | undefined = new Set();
  readonly #listeners = new Listeners<void>();
  readonly #serviceWatchers = new SetMap<string, () => void>();
  readonly #checkWatchers = new SetMap<string, () => void>();

  constructor(options: LocalStateOptions) {
    this.#options = options;
    this.discardOutput = options.discardCheckOutput;
  }

  services(): readonly LocalService[] {
    return [...this.#services.values()].map(({ value }) => value);
  }

  service(id: string): LocalService | undefined {
    return this.#services.get(id)?.value;
  }

  serviceEntry(id: string): ServiceEntry | undefined {
    return this.#services.get(id);
  }

  /** Maps each registration's token to whether a service waits to be written with it. */
  listTokens(): ReadonlyMap<string, boolean> {
    const tokens = new Map([...this.#checks.values()].map(({ token }) => [token, false]));
    for (const { token, inSync } of this.#services.values())
      tokens.set(token, !inSync || tokens.get(token) === true);
    tokens.delete("");
    return tokens;
  }

  checks(): readonly LocalCheck[] {
    return [...this.#checks.values()].map(({ value }) => value);
  }

  check(id: string): LocalCheck | undefined {
    return this.#checks.get(id)?.value;
  }

  checkEntry(id: string): CheckEntry | undefined {
    return this.#checks.get(id);
  }

  /** Returns a service's checks, or the node's if `serviceId` is empty. */
  getChecksByService(serviceId: string): readonly LocalCheck[] {
    return [...this.#checkIds.get(serviceId)].flatMap((id) => this.check(id) ?? []);
  }

  /**
   * Adds or replaces a service. Even an unchanged service is synced again, because it may have been
   * deregistered from the catalog. When restoring a registration, set `removalCutoff` to a cutoff
   * time: the agent ignores catalog deregistrations before that time.
   */
  setService(service: LocalService, token: string, removalCutoff?: number): void {
    const old = this.#services.get(service.id);
    const isUnchanged = old !== undefined && old.token === token && deepEqual(old.value, service);
    this.#services.set(service.id, this.#createEntry(service, token, removalCutoff));
    this.#removedServices.delete(service.id);
    this.#expiredServices.delete(service.id);
    this.#strayServices.delete(service.id);
    this.#dirtyServices.add(service.id);
    if (!isUnchanged) this.#notify(this.#serviceWatchers, service.id);
    this.#listeners.emit();
  }

  /**
   * Replaces the token of a service that is out of sync. The token of its registration may have been
   * revoked since, and only one with `service:write` can return the instance to the catalog.
   */
  renewToken(id: string, token: string): void {
    const entry = this.#services.get(id);
    if (entry === undefined || entry.inSync || entry.token === token) return;
    this.#services.set(id, { ...entry, token });
    this.#listeners.emit();
  }

  /**
   * Adds or replaces a check, under the same rules as `setService`. If the servers have accepted it
   * before, `wasAccepted` lets any removal apply.
   */
  setCheck(check: LocalCheck, token: string, removalCutoff?: number, wasAccepted = false): void {
    const old = this.#checks.get(check.checkId);
    const value = this.discardOutput ? { ...check, output: "" } : check;
    const created = this.#createEntry(value, token, removalCutoff);
    const entry = wasAccepted ? { ...created, removalCutoff: 0 } : created;
    if (old === undefined) this.#awaitingResult?.add(check.checkId);
    if (old !== undefined && old.token === token && deepEqual(old.value, value)) {
      this.#checks.set(check.checkId, { ...old, ...entry });
      this.#markCheck(check.checkId);
      return;
    }
    const criticalSince = value.status === "critical" ? old?.criticalSince : undefined;
    if (old !== undefined && old.value.serviceId !== value.serviceId)
      this.#checkIds.delete(old.value.serviceId, value.checkId);
    const transitions = old?.transitions ?? [];
    this.#checks.set(check.checkId, { ...entry, criticalSince, transitions });
    this.#checkIds.add(value.serviceId, value.checkId);
    this.#removedChecks.delete(check.checkId);
    this.#markCheck(check.checkId);
    this.#notify(this.#checkWatchers, value.serviceId);
    if (old !== undefined && old.value.serviceId !== value.serviceId)
      this.#notify(this.#checkWatchers, old.value.serviceId);
  }

  /**
   * Removes a service locally and schedules its removal from the catalog. The caller must remove
   * its checks.
   */
  removeService(id: string): void {
    const old = this.#services.get(id);
    if (old === undefined) return;
    this.#services.delete(id);
    this.#dirtyServices.delete(id);
    this.#removedServices.set(id, old.token);
    this.#notify(this.#serviceWatchers, id);
    this.#listeners.emit();
  }

  /** Records that a service is being removed because a check stayed critical. */
  markExpired(serviceId: string): void {
    this.#expiredServices.add(serviceId);
  }

  /** Reports whether a service is being removed only because this agent does not know it. */
  isStray(serviceId: string): boolean {
    return this.#strayServices.has(serviceId);
  }

  isExpired(serviceId: string): boolean {
    return this.#expiredServices.has(serviceId);
  }

  removeCheck(id: string): void {
    const old = this.#checks.get(id);
    if (old === undefined) return;
    this.#checks.delete(id);
    this.#awaitingResult?.delete(id);
    this.#checkIds.delete(old.value.serviceId, id);
    this.#dirtyChecks.delete(id);
    this.#cancelDeferredSync(id);
    this.#removedChecks.set(id, { token: old.token, serviceId: old.value.serviceId });
    this.#notify(this.#checkWatchers, old.value.serviceId);
    this.#listeners.emit();
  }

  /** Starts a sync for a change that is kept elsewhere. */
  requestSync(): void {
    this.#listeners.emit();
  }

  /** Reports whether a check has no result yet, and may still inherit the catalog's status. */
  isAwaitingResult(id: string): boolean {
    return this.#awaitingResult?.has(id) ?? false;
  }

  /** Gives each check without a result its status and output from before the agent started. */
  finishStartup(previous: readonly LocalCheck[]): void {
    for (const { checkId, status, output } of previous) {
      const entry = this.#checks.get(checkId);
      if (entry === undefined || !this.isAwaitingResult(checkId)) continue;
      const value = { ...entry.value, status, output: this.discardOutput ? "" : output };
      this.#checks.set(checkId, { ...entry, value });
    }
    this.#awaitingResult = undefined;
    // Wake the local alias checks, all of which watch the node's checks.
    this.#notify(this.#checkWatchers, "");
  }

  /** Clears a check's `criticalSince` timestamp. Called when the check is restarted. */
  resetCriticalSince(id: string): void {
    const old = this.#checks.get(id);
    if (old?.criticalSince !== undefined)
      this.#checks.set(id, { ...old, criticalSince: undefined });
  }

  /**
   * Records a check result. A status change is synced immediately, and an output-only change is
   * deferred.
   */
  updateCheck(id: string, status: string, rawOutput: string): void {
    const before = this.#checks.get(id);
    if (before === undefined) return;
    this.#awaitingResult?.delete(id);
    const criticalSince =
      status === "critical" ? (before.criticalSince ?? this.#options.clock.now()) : undefined;
    const old = before.criticalSince === criticalSince ? before : { ...before, criticalSince };
    if (old !== before) this.#checks.set(id, old);
    const output = this.discardOutput ? "" : rawOutput;
    const { value } = old;
    if (value.status === status && value.output === output) return;
    const { clock, checkUpdateIntervalMs } = this.#options;
    // A new check starts as critical, so its first failure changes only the output.
    const isFirstReason = status !== "passing" && value.output === "";
    if (value.status === status && checkUpdateIntervalMs > 0) {
      this.#checks.set(id, { ...old, value: { ...value, output } });
      this.#defer(id, isFirstReason ? FIRST_FAILURE_OUTPUT_DELAY_MS : Number.POSITIVE_INFINITY);
      return;
    }
    const newTransitions =
      value.status === status ? [] : [{ at: clock.wall(), from: value.status, to: status, output }];
    const transitions = [...old.transitions, ...newTransitions].slice(-CHECK_HISTORY_MAX_ENTRIES);
    this.#checks.set(id, {
      ...old,
      value: { ...value, status, output },
      inSync: false,
      transitions,
    });
    this.#markCheck(id);
    this.#notify(this.#checkWatchers, value.serviceId);
  }

  /** Returns the out-of-sync entries: those to write, and the IDs and tokens of those to remove. */
  pending(): {
    readonly services: readonly ServiceEntry[];
    readonly checks: readonly CheckEntry[];
    readonly goneServices: readonly (readonly [id: string, token: string])[];
    readonly goneChecks: readonly (readonly [id: string, token: string])[];
  } {
    return {
      services: [...this.#dirtyServices].flatMap((id) => this.#services.get(id) ?? []),
      checks: [...this.#dirtyChecks].flatMap((id) => this.#checks.get(id) ?? []),
      goneServices: [...this.#removedServices],
      goneChecks: [...this.#removedChecks].map(([id, { token }]) => [id, token]),
    };
  }

  /** Marks a service as in sync, unless it changed locally during the write. */
  serviceWritten(entry: ServiceEntry): void {
    const now = this.#services.get(entry.value.id);
    if (now?.value !== entry.value || now.token !== entry.token) return;
    this.#services.set(entry.value.id, { ...now, inSync: true, removalCutoff: 0 });
    this.#dirtyServices.delete(entry.value.id);
  }

  checkWritten(entry: CheckEntry): void {
    const id = entry.value.checkId;
    const now = this.#checks.get(id);
    if (now?.value !== entry.value || now.token !== entry.token) return;
    this.#checks.set(id, { ...now, inSync: true, removalCutoff: 0 });
    this.#dirtyChecks.delete(id);
    this.#cancelDeferredSync(id);
  }

  /**
   * Records that a catalog write, started at time `at`, may or may not have been applied. If a
   * newly registered entry is deregistered from the catalog after `at`, the agent deletes its local
   * copy.
   */
  markMaybeWritten(
    service: ServiceEntry | undefined,
    checks: readonly CheckEntry[],
    at: number,
  ): void {
    if (
      service?.removalCutoff === IGNORE_TOMBSTONES_TIMESTAMP &&
      this.#services.get(service.value.id) === service
    )
      this.#services.set(service.value.id, { ...service, removalCutoff: at });
    for (const check of checks) {
      const { checkId } = check.value;
      if (
        check.removalCutoff === IGNORE_TOMBSTONES_TIMESTAMP &&
        this.#checks.get(checkId) === check
      )
        this.#checks.set(checkId, { ...check, removalCutoff: at });
    }
  }

  /** Records that a service and its checks were removed from the catalog. */
  serviceRemoved(id: string): void {
    this.#removedServices.delete(id);
    this.#expiredServices.delete(id);
    this.#strayServices.delete(id);
    for (const [checkId, { serviceId }] of this.#removedChecks)
      if (serviceId === id) this.#removedChecks.delete(checkId);
  }

  checkRemoved(id: string): void {
    this.#removedChecks.delete(id);
  }

  /**
   * Marks a service for rewriting, or for removal from the catalog if it does not exist locally.
   */
  markServiceOutOfSync(id: string): void {
    const entry = this.#services.get(id);
    if (entry === undefined) {
      if (!this.#removedServices.has(id)) this.#strayServices.add(id);
      this.#removedServices.set(id, "");
    } else {
      this.#services.set(id, { ...entry, inSync: false });
      this.#dirtyServices.add(id);
    }
  }

  markCheckOutOfSync(id: string): void {
    const entry = this.#checks.get(id);
    if (entry === undefined) {
      this.#removedChecks.set(id, { token: "", serviceId: "" });
    } else {
      this.#checks.set(id, { ...entry, inSync: false });
      this.#dirtyChecks.add(id);
    }
  }

  /**
   * Schedules a service or check to be written to the catalog again. The server's response tells
   * the agent whether the entry was deliberately deregistered.
   */
  verifyRemoval({ serviceId, checkId }: RemovalTarget): void {
    if (serviceId !== "" && this.#services.has(serviceId)) this.markServiceOutOfSync(serviceId);
    else if (serviceId === "" && this.#checks.has(checkId)) this.markCheckOutOfSync(checkId);
    else return;
    this.#listeners.emit();
  }

  /** Adopts the tags from the catalog, for a service with `enable_tag_override`. */
  adoptTags(id: string, tags: readonly string[] | undefined): void {
    const entry = this.#services.get(id);
    if (entry === undefined || deepEqual(entry.value.tags, tags)) return;
    this.#services.set(id, { ...entry, value: { ...entry.value, tags } });
    this.#notify(this.#serviceWatchers, id);
  }

  /** Reports whether a deferred sync of the check's output is scheduled. */
  isDeferred(id: string): boolean {
    return this.#deferred.has(id);
  }

  /** Calls `run` after every change that must be synced to the catalog. */
  onChange(run: () => void): Disposable {
    return this.#listeners.add(run);
  }

  /** Calls `run` once when the service is changed or removed. */
  onService(id: string, run: () => void): Disposable {
    return watch(this.#serviceWatchers, id, run);
  }

  /**
   * Calls `run` whenever a check of the service (or of the node, if `serviceId` is empty) is added,
   * removed or changes status.
   */
  onChecks(serviceId: string, run: () => void): Disposable {
    return watch(this.#checkWatchers, serviceId, run);
  }

  /** Stops the timers. */
  [Symbol.dispose](): void {
    for (const timer of this.#deferred.values()) timer[Symbol.dispose]();
    this.#deferred.clear();
  }

  #createEntry<T>(value: T, token: string, restoredAt: number | undefined): Entry<T> {
    const now = this.#options.clock.wall();
    // After the clock was set back, a stored time would override removals that are yet to come.
    const registeredAt = Math.min(restoredAt ?? now, now);
    const removalCutoff = restoredAt === undefined ? IGNORE_TOMBSTONES_TIMESTAMP : registeredAt;
    return { value, token, inSync: false, removalCutoff, registeredAt };
  }

  #markCheck(id: string): void {
    this.#dirtyChecks.add(id);
    this.#listeners.emit();
  }

  #defer(id: string, maxDelayMs: number): void {
    if (this.#deferred.has(id)) return;
    const { clock, random, checkUpdateIntervalMs } = this.#options;
    const after =
      checkUpdateIntervalMs / 2 + random.int(Math.max(1, Math.trunc(checkUpdateIntervalMs)));
    const flush = (): void => {
      this.#deferred.delete(id);
      const entry = this.#checks.get(id);
      if (entry === undefined) return;
      this.#checks.set(id, { ...entry, inSync: false });
      this.#markCheck(id);
    };
    this.#deferred.set(id, clock.after(Math.min(after, maxDelayMs), flush));
  }

  #cancelDeferredSync(id: string): void {
    this.#deferred.get(id)?.[Symbol.dispose]();
    this.#deferred.delete(id);
  }

  #notify(watchers: SetMap<string, () => void>, id: string): void {
    for (const run of [...watchers.get(id)]) run();
  }
}

function watch(watchers: SetMap<string, () => void>, id: string, run: () => void): Disposable {
  // Wrap the callback so that it can be added to the set more than once.
  const callback = (): void => run();
  watchers.add(id, callback);
  return { [Symbol.dispose]: () => watchers.delete(id, callback) };
}
