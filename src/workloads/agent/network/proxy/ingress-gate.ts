import type { Clock, Logger } from "../../../../lib/platform/index.ts";
import { INGRESS_JOIN_TIMEOUT_MS } from "./limits.ts";

interface IngressGateOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  /** Called when the gate opens after it has kept the ports closed. */
  readonly onOpen: () => void;
}

/**
 * Keeps a starting node's ingress ports closed until it has joined the routes' networks, so that
 * visitors try another node instead of getting status 502. Once open, it never closes again.
 */
export class IngressGate implements Disposable {
  readonly #options: IngressGateOptions;
  #isOpen = false;
  /** Set while the gate keeps ports closed. */
  #timer: Disposable | undefined;

  constructor(options: IngressGateOptions) {
    this.#options = options;
  }

  /** Reports whether the ports may open. `needsNetworks` says whether the routes need any. */
  admits(needsNetworks: () => boolean): boolean {
    if (!this.#isOpen && !needsNetworks()) this[Symbol.dispose]();
    if (this.#isOpen || this.#timer !== undefined) return this.#isOpen;
    const { clock, logger } = this.#options;
    logger.info("The ingress ports stay closed until this node has joined the routes' networks");
    this.#timer = clock.after(INGRESS_JOIN_TIMEOUT_MS, () => {
      logger.warn("Opening the ingress ports, although this node has not joined every network");
      this.open();
    });
    return false;
  }

  open(): void {
    const wasWaiting = this.#timer !== undefined;
    this[Symbol.dispose]();
    if (wasWaiting) this.#options.onOpen();
  }

  /** Stops waiting, without a call of `onOpen`. */
  [Symbol.dispose](): void {
    this.#isOpen = true;
    this.#timer?.[Symbol.dispose]();
    this.#timer = undefined;
  }
}
