/** The link operations needed to close a connection gracefully. */
export interface DrainableConnection {
  /** Returns the number of pending outgoing calls. */
  readonly callsInFlight: () => number;
  /** Notifies the peer that this end will send no more calls. */
  readonly sendRetire: () => void;
  readonly end: () => void;
}

/**
 * Closes a connection gracefully, without losing calls. Each side stops starting calls and sends a
 * `retire` frame once its pending calls have completed. The side that finishes last closes the
 * connection.
 */
export class ConnectionDrainer {
  readonly #link: DrainableConnection;
  #started = false;
  #sentRetire = false;
  #receivedRetire = false;

  constructor(link: DrainableConnection) {
    this.#link = link;
  }

  get begun(): boolean {
    return this.#started;
  }

  begin(): void {
    this.#started = true;
    this.poll();
  }

  /** Handles the peer's `retire` frame. */
  onPeerRetire(): void {
    this.#receivedRetire = true;
    this.begin();
  }

  /** Advances the shutdown if all calls have completed. Call this periodically. */
  poll(): void {
    if (!this.#started || this.#link.callsInFlight() > 0) return;
    if (!this.#sentRetire) this.#link.sendRetire();
    this.#sentRetire = true;
    if (this.#receivedRetire) this.#link.end();
  }
}
