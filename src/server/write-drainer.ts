import { type Clock, sleepUnlessAborted } from "../lib/platform/index.ts";
import { KvorumError } from "../lib/util/errors.ts";
import { RPC_METHODS, type RpcBackend } from "../model/index.ts";
import { DRAIN_QUIET_MS, DRAIN_TIMEOUT_MS } from "./limits.ts";

/**
 * Lets the writes of other agents finish before a server stops. An agent cannot repeat an action
 * without a receipt, such as firing an event or removing a server, if its connection breaks.
 */
export class WriteDrainer {
  readonly #clock: Clock;
  #inFlight = 0;
  #lastReplyAt = Number.NEGATIVE_INFINITY;
  #isDraining = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns a backend whose writes `drain` waits for. */
  track(backend: RpcBackend): RpcBackend {
    return {
      ...backend,
      call: (method, request, onCancel) => {
        if (!RPC_METHODS[method].isDrained) return backend.call(method, request, onCancel);
        const result = this.#isDraining
          ? Promise.reject(new KvorumError("unavailable", "Server is closing"))
          : Promise.resolve(backend.call(method, request, onCancel));
        this.#inFlight += 1;
        result.then(this.#finish, this.#finish);
        return result;
      },
    };
  }

  /**
   * Refuses new writes, which makes their senders try another server. Resolves once the running
   * writes have finished and no more arrive, or after `DRAIN_TIMEOUT_MS`.
   */
  async drain(): Promise<void> {
    this.#isDraining = true;
    const clock = this.#clock;
    const deadline = clock.now() + DRAIN_TIMEOUT_MS;
    const isBusy = (): boolean =>
      this.#inFlight > 0 || clock.now() - this.#lastReplyAt < DRAIN_QUIET_MS;
    while (isBusy() && clock.now() < deadline) await sleepUnlessAborted(clock, DRAIN_QUIET_MS);
  }

  readonly #finish = (): void => {
    this.#inFlight -= 1;
    this.#lastReplyAt = this.#clock.now();
  };
}
