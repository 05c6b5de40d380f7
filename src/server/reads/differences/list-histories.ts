import { LRUCache } from "lru-cache";
import type { Clock } from "../../../lib/platform/index.ts";
import { getListName } from "../../../model/index.ts";
import type { StateStore } from "../../state/index.ts";
import { LIST_HISTORY_IDLE_MS, MAX_LIST_HISTORIES_BYTES } from "./limits.ts";
import { ListHistory, type ListQuestion } from "./list-history.ts";

/** Estimated memory of a history apart from its name and its states. */
const HISTORY_BYTES = 2_048;

/** The histories of the lists that agents hold. It forgets the least recently used ones. */
export class ListHistories implements Disposable {
  readonly #store: StateStore;
  readonly #clock: Clock;
  readonly #histories = new LRUCache<string, { readonly history: ListHistory }>({
    maxSize: MAX_LIST_HISTORIES_BYTES,
    noDisposeOnSet: true,
    dispose: ({ history }) => history[Symbol.dispose](),
  });
  #sweep: Disposable | undefined;

  constructor(store: StateStore, clock: Clock) {
    this.#store = store;
    this.#clock = clock;
  }

  open(question: ListQuestion): ListHistory {
    const name = getListName(question.method, question.request);
    const known = this.#histories.get(name)?.history;
    const history = known ?? new ListHistory(name, this.#store, this.#clock, question);
    // A list that is too large gets another try when its history has expired.
    if (!history.isTooLarge) history.usedAt = this.#clock.now();
    if (known === undefined) this.#place(history);
    this.#sweep ??= this.#clock.after(LIST_HISTORY_IDLE_MS, this.#forgetIdle);
    return history;
  }

  /** Applies the limits after a history has grown. */
  account(history: ListHistory): void {
    if (this.#histories.peek(history.name)?.history === history) this.#place(history);
    else history[Symbol.dispose]();
  }

  [Symbol.dispose](): void {
    this.#sweep?.[Symbol.dispose]();
    this.#histories.clear();
  }

  #place(history: ListHistory): void {
    const size = HISTORY_BYTES + 2 * history.name.length + history.trim();
    // The cache updates a size only if the value is another object.
    this.#histories.set(history.name, { history }, { size });
  }

  readonly #forgetIdle = (): void => {
    const oldest = this.#clock.now() - LIST_HISTORY_IDLE_MS;
    for (const { history } of [...this.#histories.values()])
      if (history.usedAt <= oldest) this.#histories.delete(history.name);
    const isEmpty = this.#histories.size === 0;
    this.#sweep = isEmpty ? undefined : this.#clock.after(LIST_HISTORY_IDLE_MS, this.#forgetIdle);
  };
}
