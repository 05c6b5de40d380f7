import { KeySource } from "./key-source.ts";
import type { QueryContext } from "./queries.ts";
import { QueryWatch } from "./query-watch.ts";
import { Rendering } from "./rendering.ts";

/** Watches exactly the inputs that the last rendering has asked for. */
export class TemplateInputs implements AsyncDisposable {
  readonly #context: Omit<QueryContext, "signal">;
  readonly #onChange: () => void;
  readonly #watches = new Map<string, QueryWatch>();
  /** By datacenter, where "" is the client's own. */
  readonly #keySources = new Map<string, KeySource>();
  readonly #tasks = new Set<Promise<unknown>>();

  constructor(context: Omit<QueryContext, "signal">, onChange: () => void) {
    this.#context = context;
    this.#onChange = onChange;
  }

  /** Whether an input has neither a result nor an error yet. */
  get isLoading(): boolean {
    return [...this.#watches.values(), ...this.#keySources.values()].some((it) => it.isLoading);
  }

  /** Runs `execute`, which must not wait, so that it sees the inputs at one moment. */
  render(execute: (rendering: Rendering) => void): Rendering {
    for (const source of this.#keySources.values()) source.advance();
    const rendering = new Rendering(this.#watches, this.#keySources);
    execute(rendering);
    // The old watches stay, because a change to one of them can reduce the number of inputs.
    if (!rendering.isOverLimit) this.#watch(rendering);
    return rendering;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#watch(new Rendering());
    await Promise.all(this.#tasks);
  }

  #watch({ queries, keyUsages }: Rendering): void {
    disposeUnused(this.#watches, queries);
    disposeUnused(this.#keySources, keyUsages);
    for (const [id, query] of queries) {
      if (this.#watches.has(id)) continue;
      const watch = new QueryWatch(query, this.#context, this.#onChange);
      this.#watches.set(id, watch);
      this.#track(watch.ended);
    }
    for (const [datacenter, { certain, guesses }] of keyUsages) {
      const source = this.#keySources.get(datacenter) ?? this.#createKeySource(datacenter);
      this.#keySources.set(datacenter, source);
      source.select(certain, guesses);
    }
  }

  #createKeySource(datacenter: string): KeySource {
    const track = (task: Promise<unknown>): void => this.#track(task);
    return new KeySource({ ...this.#context, datacenter, onChange: this.#onChange, track });
  }

  /** Lets disposal wait for a task. A task rejects only for a bug, which then ends the process. */
  #track(task: Promise<unknown>): void {
    this.#tasks.add(task);
    void task.then(() => this.#tasks.delete(task));
  }
}

function disposeUnused(all: Map<string, Disposable>, used: ReadonlyMap<string, unknown>): void {
  for (const [id, input] of all) {
    if (used.has(id)) continue;
    input[Symbol.dispose]();
    all.delete(id);
  }
}
