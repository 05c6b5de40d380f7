// Orders the log lines of a service. Each restart of a replica is a new task, and the cluster
// sends the logs of all tasks at once.

/** The number of buffered characters above which lines are printed without waiting for others. */
const MAX_BUFFERED_LENGTH = 16 * 1024 * 1024;

export interface ReplicaLogLine {
  readonly replica: string;
  /** A timestamp of fixed width, which sorts as text. */
  readonly time: string;
  readonly output: string;
  /** Set if the line may have been written after the command began, so `--tail` must keep it. */
  readonly mayBeNew: boolean;
}

/** Buffers lines until it is released, and then prints them in time order. */
export class LogOrderBuffer {
  readonly #tail: number;
  readonly #write: (text: string) => void;
  #lines: ReplicaLogLine[] = [];
  #length = 0;
  #isReleased = false;

  /** `tail` is the number of existing lines to print for each replica. */
  constructor(tail: number, write: (text: string) => void) {
    this.#tail = tail;
    this.#write = write;
  }

  add(line: ReplicaLogLine): void {
    this.#lines.push(line);
    this.#length += line.time.length + line.output.length;
    if (this.#isReleased || this.#length > MAX_BUFFERED_LENGTH) this.#flush();
  }

  /** Prints the buffered lines. Later lines are printed as they arrive. */
  release(): void {
    this.#flush();
    this.#isReleased = true;
  }

  #flush(): void {
    const lines = this.#lines.sort((a, b) => Number(a.time > b.time) - Number(a.time < b.time));
    this.#lines = [];
    this.#length = 0;
    const remaining = new Map<string, number>();
    for (const { replica } of lines) remaining.set(replica, (remaining.get(replica) ?? 0) + 1);
    for (const { replica, output, mayBeNew } of lines) {
      const count = remaining.get(replica) ?? 0;
      remaining.set(replica, count - 1);
      if (count <= this.#tail || mayBeNew) this.#write(output);
    }
  }
}
