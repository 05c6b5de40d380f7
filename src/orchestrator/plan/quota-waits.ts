import { QUOTA_WAIT_REPORT_DELAY_MS } from "./limits.ts";

interface Wait {
  /** Unix time in milliseconds. */
  readonly since: number;
  isReported: boolean;
  /** Whether the quota refused a task of the service's latest plan. */
  wasRefused: boolean;
  maxNewSlots: number;
}

/** The services that wait for room in the store. Only the leader's memory has this state. */
export class QuotaWaits {
  readonly #waits = new Map<string, Wait>();
  readonly #listeners = new Set<(serviceId: string) => void>();

  has(serviceId: string): boolean {
    return this.#waits.has(serviceId);
  }

  /** Reports whether a service has waited for long enough that users should be told. */
  isWaiting(serviceId: string): boolean {
    return this.#waits.get(serviceId)?.isReported === true;
  }

  wasRefused(serviceId: string): boolean {
    return this.#waits.get(serviceId)?.wasRefused === true;
  }

  /**
   * Returns how many empty slots a service's next plan may fill. The limit is one after a refusal,
   * and doubles with each plan, so that the waiting services share any room that becomes free.
   */
  getMaxNewSlots(serviceId: string): number {
    return this.#waits.get(serviceId)?.maxNewSlots ?? Number.POSITIVE_INFINITY;
  }

  /** Calls `listener` whenever the result of `isWaiting` changes. */
  watch(listener: (serviceId: string) => void): Disposable {
    this.#listeners.add(listener);
    return { [Symbol.dispose]: () => void this.#listeners.delete(listener) };
  }

  recordRefusal(serviceId: string, now: number): void {
    const wait = this.#extend(serviceId, now);
    wait.wasRefused = true;
    wait.maxNewSlots = 1;
  }

  /** Records a service's plan. Its wait ends once it has no more tasks to add. */
  recordPlan(
    serviceId: string,
    now: number,
    { awaitsRoom, addsTasks }: { readonly awaitsRoom: boolean; readonly addsTasks: boolean },
  ): void {
    const wait = awaitsRoom ? this.#extend(serviceId, now) : this.#waits.get(serviceId);
    if (wait === undefined) return;
    wait.wasRefused = false;
    if (addsTasks) wait.maxNewSlots *= 2;
    else if (!awaitsRoom) this.delete(serviceId);
  }

  delete(serviceId: string): void {
    const wasWaiting = this.isWaiting(serviceId);
    this.#waits.delete(serviceId);
    if (wasWaiting) for (const listener of this.#listeners) listener(serviceId);
  }

  clear(): void {
    for (const serviceId of this.#waits.keys()) this.delete(serviceId);
  }

  #extend(serviceId: string, now: number): Wait {
    const started = { since: now, isReported: false, wasRefused: false, maxNewSlots: 1 };
    const wait = this.#waits.get(serviceId) ?? started;
    this.#waits.set(serviceId, wait);
    if (!wait.isReported && now - wait.since >= QUOTA_WAIT_REPORT_DELAY_MS) {
      wait.isReported = true;
      for (const listener of this.#listeners) listener(serviceId);
    }
    return wait;
  }
}
