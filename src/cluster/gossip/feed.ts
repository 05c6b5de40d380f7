/**
 * Maximum number of queued items per listener. On overflow, the oldest items are dropped and
 * counted. Listeners recover by resynchronizing periodically.
 */
const MAX_LISTENER_QUEUE_LENGTH = 4096;

type Listener<T> = (item: T) => void | Promise<void>;

/**
 * Delivers items in order to each listener through its own queue. On overflow, drops the oldest
 * item and calls `onDrop`.
 */
export class EventFeed<T> {
  readonly #onDrop: () => void;
  readonly #readers = new Set<Reader<T>>();

  constructor(onDrop: () => void) {
    this.#onDrop = onDrop;
  }

  listen(listener: Listener<T>): Disposable {
    const reader = new Reader(listener, this.#onDrop);
    this.#readers.add(reader);
    return { [Symbol.dispose]: () => void this.#readers.delete(reader) };
  }

  push(item: T): void {
    for (const reader of this.#readers) reader.push(item);
  }

  close(): void {
    this.#readers.clear();
  }
}

class Reader<T> {
  readonly #listener: Listener<T>;
  readonly #onDrop: () => void;
  readonly #waiting: T[] = [];
  #busy = false;

  constructor(listener: Listener<T>, onDrop: () => void) {
    this.#listener = listener;
    this.#onDrop = onDrop;
  }

  push(item: T): void {
    this.#waiting.push(item);
    if (this.#waiting.length > MAX_LISTENER_QUEUE_LENGTH) {
      this.#waiting.shift();
      this.#onDrop();
    }
    if (!this.#busy) this.#drain();
  }

  #drain(): void {
    this.#busy = true;
    while (this.#waiting.length > 0) {
      const item = this.#waiting.shift();
      const done = item === undefined ? undefined : this.#listener(item);
      if (done !== undefined) {
        const next = (): void => this.#drain();
        done.then(next, next); // listeners log their own errors; continue with the next item
        return;
      }
    }
    this.#busy = false;
  }
}
