import { TaskError } from "./errors.ts";

interface ExpansionLimits {
  readonly items: number;
  readonly mebibytes: number;
}

/**
 * Limits the total that a spec expands to. A small spec can refer to the same data many times, and
 * the agent that expands it may be a server.
 */
export class ExpansionBudget {
  readonly #subject: string;
  readonly #limits: ExpansionLimits;
  #items = 0;
  #bytes = 0;

  /** `subject` names the items in error messages, in the plural. */
  constructor(subject: string, limits: ExpansionLimits) {
    this.#subject = subject;
    this.#limits = limits;
  }

  /** Adds to the totals. Throws `TaskError` if they then exceed a limit. */
  spend(items: number, bytes: number): void {
    this.#items += items;
    this.#bytes += bytes;
    this.check();
  }

  /** Throws `TaskError` if a limit has been exceeded. */
  check(): void {
    const { items, mebibytes } = this.#limits;
    if (this.#items > items) throw new TaskError(`there are more than ${items} ${this.#subject}`);
    if (this.#bytes > mebibytes * 1024 * 1024)
      throw new TaskError(`the ${this.#subject} exceed ${mebibytes} MiB in total`);
  }

  /** Counts base64-encoded values, each of which is named by `prefix` and its key. */
  spendEntries(prefix: string, entries: readonly (readonly [key: string, base64: string])[]): void {
    for (const [key, base64] of entries)
      this.spend(1, prefix.length + key.length + Buffer.byteLength(base64, "base64"));
  }
}
