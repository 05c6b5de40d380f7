import { Listeners } from "../../../lib/util/listeners.ts";
import { QUOTA_RETRY_DELAY_MS, QUOTA_WAIT_REPORT_DELAY_MS } from "./limits.ts";

interface Wait {
  /** Unix time in milliseconds. */
  readonly since: number;
  isReported: boolean;
  /** Whether the quota refused a task of the service's latest plan. */
  wasRefused: boolean;
  maxNewSlots: number;
  /** The Unix time in milliseconds before which the service gets no new rows. */
  pausedUntil: number;
}

/** The services and Kubernetes objects that wait for room in the store, in the leader's memory. */
export class QuotaWaits {
  readonly #waits = new Map<string, Wait>();
  readonly #listeners = new Listeners<string>();
  /** When the paused services retry. They do so together, to share the room. */
  #retryAt = 0;

  get retryAt(): number {
    return this.#retryAt;
  }

  getPauseEnd(serviceId: string): number {
    return this.#waits.get(serviceId)?.pausedUntil ?? 0;
  }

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
    return this.#listeners.add(listener);
  }

  /** Pauses the growth of the services in a refused plan. Returns false if all were paused already. */
  recordRefusal(serviceIds: Iterable<string>, now: number): boolean {
    let hasPausedMore = now >= this.#retryAt;
    if (hasPausedMore) this.#retryAt = now + QUOTA_RETRY_DELAY_MS;
    for (const id of serviceIds) {
      const wait = this.add(id, now);
      hasPausedMore ||= wait.pausedUntil <= now;
      wait.pausedUntil = this.#retryAt;
      wait.wasRefused = true;
      wait.maxNewSlots = 1;
    }
    return hasPausedMore;
  }

  /** Records a service's plan. Its wait ends once it has no more tasks to add. */
  recordPlan(
    serviceId: string,
    now: number,
    { awaitsRoom, addsTasks }: { readonly awaitsRoom: boolean; readonly addsTasks: boolean },
  ): void {
    const wait = awaitsRoom ? this.add(serviceId, now) : this.#waits.get(serviceId);
    if (wait === undefined) return;
    wait.wasRefused = false;
    if (addsTasks) wait.maxNewSlots *= 2;
    else if (!awaitsRoom) this.delete(serviceId);
  }

  /** Ends a wait. Returns false if there was none. */
  delete(id: string): boolean {
    const wait = this.#waits.get(id);
    this.#waits.delete(id);
    if (wait?.isReported) this.#listeners.emit(id);
    return wait !== undefined;
  }

  clear(): void {
    this.#retryAt = 0;
    for (const serviceId of this.#waits.keys()) this.delete(serviceId);
  }

  /** Starts or continues a wait. */
  add(id: string, now: number): Wait {
    const started = {
      since: now,
      isReported: false,
      wasRefused: false,
      maxNewSlots: 1,
      pausedUntil: 0,
    };
    const wait = this.#waits.get(id) ?? started;
    this.#waits.set(id, wait);
    if (!wait.isReported && now - wait.since >= QUOTA_WAIT_REPORT_DELAY_MS) {
      wait.isReported = true;
      this.#listeners.emit(id);
    }
    return wait;
  }
}
