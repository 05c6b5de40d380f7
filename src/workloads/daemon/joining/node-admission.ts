import { ADMISSION_TIMEOUT_MS } from "../../../daemon/lifecycle/limits.ts";
import type { Clock } from "../../../lib/platform/index.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import type { NodeAdmissionResult } from "../../../model/workload/index.ts";

/**
 * Tracks whether the cluster has admitted this agent as a node. Callers can wait for the admission.
 */
export class NodeAdmissionTracker {
  readonly #clock: Clock;
  /**
   * Callbacks that wait for admission. They receive `undefined` if the agent stops before the node
   * is admitted.
   */
  readonly #waiting = new Set<(admitted: NodeAdmissionResult | undefined) => void>();
  #admitted: NodeAdmissionResult | undefined;
  #rejection = "";

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get admitted(): NodeAdmissionResult | undefined {
    return this.#admitted;
  }

  /** The reason why the cluster rejected the node, or empty if it has not. */
  get rejection(): string {
    return this.#rejection;
  }

  /** Clears the state after an agent restart, which requires a new admission. */
  reset(): void {
    this.#admitted = undefined;
    this.#rejection = "";
  }

  accept(admitted: NodeAdmissionResult): void {
    this.#admitted = admitted;
    this.#rejection = "";
    this.#notifyWaiters(admitted);
  }

  markRejected(reason: string): void {
    this.#rejection = reason;
    this.#admitted = undefined;
  }

  /** Rejects all waiters because the agent is stopping. */
  end(): void {
    this.#notifyWaiters(undefined);
  }

  /**
   * Resolves once the node is admitted. Rejects with code `timeout`, or with `unavailable` if the
   * agent stops.
   */
  wait(withinMs = ADMISSION_TIMEOUT_MS): Promise<NodeAdmissionResult> {
    if (this.#admitted !== undefined) return Promise.resolve(this.#admitted);
    return new Promise((resolve, reject) => {
      const timer = this.#clock.after(withinMs, () => {
        this.#waiting.delete(done);
        reject(new KvorumError("timeout", "Timeout was reached before node joined"));
      });
      const done = (admitted: NodeAdmissionResult | undefined): void => {
        timer[Symbol.dispose]();
        if (admitted === undefined) reject(new KvorumError("unavailable", "The agent is stopping"));
        else resolve(admitted);
      };
      this.#waiting.add(done);
    });
  }

  #notifyWaiters(admitted: NodeAdmissionResult | undefined): void {
    for (const done of this.#waiting) done(admitted);
    this.#waiting.clear();
  }
}
