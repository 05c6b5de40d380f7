/** What the end of a connection in good order needs of it. */
export interface RetiringLink {
  /** Calls that this end began and that are not answered. */
  readonly callsInFlight: () => number;
  /** Tells the other end that this one has nothing more to ask here. */
  readonly say: () => void;
  readonly end: () => void;
}

/**
 * How a connection ends without a lost call: each end begins nothing new on it, says so when its own calls are answered, and the last to say it closes. An older
 * server never says it; then the connection stays, and nobody uses it.
 */
export class Retirement {
  readonly #link: RetiringLink;
  #begun = false;
  #said = false;
  #heard = false;

  constructor(link: RetiringLink) {
    this.#link = link;
  }

  get begun(): boolean {
    return this.#begun;
  }

  begin(): void {
    this.#begun = true;
    this.look();
  }

  /** The other end has nothing more to ask. */
  heard(): void {
    this.#heard = true;
    this.begin();
  }

  /** To be called now and then: goes on when calls have been answered. */
  look(): void {
    if (!this.#begun || this.#link.callsInFlight() > 0) return;
    if (!this.#said) this.#link.say();
    this.#said = true;
    if (this.#heard) this.#link.end();
  }
}
