import { randomInt } from "node:crypto";
import type { MonotonicClock } from "../../api/client/index.ts";

/** The length of an instance's first ejection. It doubles each time, until a call succeeds. */
const FIRST_EJECTION_MS = 5_000;
const MAX_EJECTION_MS = 60_000;
/** A trial call without a result keeps other calls away from its instance for this long. */
const TRIAL_TIMEOUT_MS = 5_000;
/** A single server error is often caused by the request, so only a series ejects an instance. */
const MAX_CONSECUTIVE_SERVER_ERRORS = 5;
const TIE_BREAK_STEPS = 2 ** 16;

export interface Weighted<T> {
  readonly instance: T;
  readonly weight: number;
}

/** An instance in the rotation. Only the balancer changes its fields. */
export interface Backend<T> {
  instance: T;
  weight: number;
  /** Grows by the weight with each pick, and falls when this instance is picked. */
  credit: number;
  ejectedUntil: number;
  nextEjectionMs: number;
  /** The deadline of the pending trial call, or 0 if there is none. */
  trialUntil: number;
  consecutiveServerErrors: number;
}

/** Picks instances by smooth weighted round-robin, and skips those that have recently failed. */
export class Balancer<T> {
  readonly #clock: MonotonicClock;
  readonly #isRandom: boolean;
  #backends = new Map<string, Backend<T>>();
  /** The values of `#backends`, which each pick iterates. */
  #rotation: readonly Backend<T>[] = [];
  #hasPicked = false;

  /** Unless `isRandom` is set, the rotation follows the order of the instances. */
  constructor(clock: MonotonicClock, { isRandom }: { readonly isRandom: boolean }) {
    this.#clock = clock;
    this.#isRandom = isRandom;
  }

  /** Replaces the instances. A weight of 0 gets turns only if all instances have it. */
  update(entries: readonly (readonly [key: string, Weighted<T>])[]): void {
    const weighted = entries.filter(([, { weight }]) => weight > 0);
    const maxCredit = entries.reduce((sum, [, { weight }]) => sum + (weight || 1), 0);
    const previous = this.#backends;
    this.#backends = new Map();
    for (const [key, { instance, weight }] of weighted.length > 0 ? weighted : entries) {
      const backend = previous.get(key) ?? this.#createBackend(instance);
      backend.instance = instance;
      backend.weight = weight || 1;
      // Frequent changes must not restart the rotation, but credit from larger weights must go.
      backend.credit = Math.max(-maxCredit, Math.min(backend.credit, maxCredit));
      this.#backends.set(key, backend);
    }
    this.#rotation = [...this.#backends.values()];
  }

  /** Returns the next backend that is not excluded. An ejected one is the last choice. */
  pick(excluded?: readonly Backend<T>[]): Backend<T> | undefined {
    const now = this.#clock.now();
    const allowed = excluded
      ? this.#rotation.filter((each) => !excluded.includes(each))
      : this.#rotation;
    const healthy = allowed.filter((each) => !isSkipped(each, now));
    return this.#rotate(healthy.length > 0 ? healthy : allowed);
  }

  /** Starts a trial if the backend has had no success since its ejection (a half-open circuit). */
  recordAttempt(backend: Backend<T>): void {
    if (backend.nextEjectionMs > FIRST_EJECTION_MS)
      backend.trialUntil = this.#clock.now() + TRIAL_TIMEOUT_MS;
  }

  recordServerError(backend: Backend<T>): void {
    backend.consecutiveServerErrors++;
    if (backend.consecutiveServerErrors >= MAX_CONSECUTIVE_SERVER_ERRORS)
      this.recordFailure(backend, { isReachable: true });
  }

  recordSuccess(backend: Backend<T>): void {
    backend.trialUntil = 0;
    backend.consecutiveServerErrors = 0;
    backend.nextEjectionMs = FIRST_EJECTION_MS;
  }

  /**
   * Ejects a backend. A backend that accepts connections is not ejected if more than half would
   * then be, because a request that fails everywhere must not move all traffic to one instance.
   */
  recordFailure(backend: Backend<T>, { isReachable }: { readonly isReachable: boolean }): void {
    const now = this.#clock.now();
    backend.trialUntil = 0;
    if (backend.ejectedUntil > now) return;
    const ejected = this.#rotation.filter((each) => isSkipped(each, now));
    if (isReachable && ejected.length + 1 > this.#backends.size / 2) return;
    backend.ejectedUntil = now + backend.nextEjectionMs;
    backend.nextEjectionMs = Math.min(2 * backend.nextEjectionMs, MAX_EJECTION_MS);
  }

  #createBackend(instance: T): Backend<T> {
    // A fraction of a credit only breaks ties, which gives each balancer its own order.
    const credit = this.#isRandom ? randomInt(TIE_BREAK_STEPS) / TIE_BREAK_STEPS : 0;
    return {
      instance,
      weight: 1,
      credit,
      ejectedUntil: 0,
      nextEjectionMs: FIRST_EJECTION_MS,
      trialUntil: 0,
      consecutiveServerErrors: 0,
    };
  }

  #rotate(backends: readonly Backend<T>[]): Backend<T> | undefined {
    let best = backends[0];
    if (best === undefined) return undefined;
    const isSampled = this.#isRandom && !this.#hasPicked;
    let totalWeight = 0;
    for (const backend of backends) {
      backend.credit += backend.weight;
      totalWeight += backend.weight;
      // The first pick is a weighted random sample, for programs that pick only once.
      const wins: boolean = isSampled
        ? randomInt(totalWeight) < backend.weight
        : backend.credit > best.credit;
      if (wins) best = backend;
    }
    best.credit -= totalWeight;
    this.#hasPicked = true;
    return best;
  }
}

function isSkipped({ ejectedUntil, trialUntil }: Backend<unknown>, now: number): boolean {
  return ejectedUntil > now || trialUntil > now;
}
