interface SlotsOptions {
  /** How many owners may work at once. */
  readonly count: number;
  /** Work that takes longer is waiting for something rather than using the machine, and no longer counts. */
  readonly patienceMs: number;
  readonly clock: { after(ms: number, run: () => void): Disposable };
}

/** Runs the work of one owner. */
export type SlotOwner = <T>(work: () => Promise<T>) => Promise<T>;

/**
 * Limits how much work goes on at once; further work waits its turn. Work that hangs delays nobody else: it gives its slot back after
 * `patienceMs`, and an owner whose last work took that long starts the next without a slot.
 */
export class Slots {
  readonly #with: SlotsOptions;
  #free: number;
  readonly #waiting: (() => void)[] = [];

  constructor(options: SlotsOptions) {
    this.#with = options;
    this.#free = options.count;
  }

  /** Makes an owner. A failure of its work is the caller's, and gives the slot back as well. */
  owner(): SlotOwner {
    let slow = false;
    return async (work) => {
      const slot = slow ? undefined : await this.#take();
      const late = this.#with.clock.after(this.#with.patienceMs, () => {
        slow = true;
        slot?.[Symbol.dispose]();
      });
      slow = false;
      try {
        return await work();
      } finally {
        late[Symbol.dispose]();
        slot?.[Symbol.dispose]();
      }
    };
  }

  async #take(): Promise<Disposable> {
    if (this.#free > 0) this.#free--;
    else await new Promise<void>((resolve) => this.#waiting.push(resolve));
    let held = true;
    return {
      [Symbol.dispose]: () => {
        if (held) this.#giveBack();
        held = false;
      },
    };
  }

  #giveBack(): void {
    const next = this.#waiting.shift();
    if (next === undefined) this.#free++;
    else next();
  }
}
