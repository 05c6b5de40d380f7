import { createMask } from "../mask.ts";
import { KeySource } from "./key-source.ts";
import type { SharedQueryContext } from "./queries.ts";
import { QueryWatch } from "./query-watch.ts";
import { type Obstacle, Rendering } from "./rendering.ts";

/** Watches exactly the inputs that the last rendering has asked for. */
export class TemplateInputs implements AsyncDisposable {
  readonly #context: SharedQueryContext;
  readonly #onChange: () => void;
  readonly #watches = new Map<string, QueryWatch>();
  /** By datacenter, where "" is the client's own. */
  readonly #keySources = new Map<string, KeySource>();
  readonly #tasks = new Set<Promise<unknown>>();

  constructor(context: SharedQueryContext, onChange: () => void) {
    this.#context = context;
    this.#onChange = onChange;
  }

  /** Whether an input has neither a result nor an error yet. */
  get isLoading(): boolean {
    return [...this.#watches.values(), ...this.#keySources.values()].some((it) => it.isLoading);
  }

  /**
   * Runs `execute`, which must not wait, so that it sees the inputs at one moment. Returns the
   * obstacle, if there is one. `templates` has the text of the templates.
   */
  render(
    templates: readonly string[],
    execute: (rendering: Rendering) => void,
  ): Obstacle | undefined {
    for (const source of this.#keySources.values()) source.advance();
    const rendering = new Rendering(this.#watches, this.#keySources, (error) =>
      this.#context.client.describeError(error),
    );
    execute(rendering);
    const obstacle = this.#hideValues(rendering, templates);
    // The old watches stay, because a change to one of them can reduce the number of inputs.
    if (!rendering.isOverLimit) this.#watch(rendering);
    return obstacle;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#watch(new Rendering());
    await Promise.all(this.#tasks);
  }

  /** Returns the obstacle without values, which a template can make a part of a name. */
  #hideValues(rendering: Rendering, templates: readonly string[]): Obstacle | undefined {
    const { obstacle, queries, keyUsages } = rendering;
    if (obstacle === undefined || obstacle.kind === "loading") return obstacle;
    const known = [...this.#keySources.values()].map((source) => source.listNamesAndValues());
    const names = [
      ...queries.keys(),
      ...[...keyUsages].flatMap(([dc, { certain, guesses }]) => [dc, ...certain, ...guesses]),
      ...known.flatMap((source) => source.names),
    ];
    const values = [
      ...known.flatMap((source) => source.values),
      ...[...this.#watches.values()].map((watch) => watch.text),
    ];
    return { ...obstacle, message: createMask({ values, templates, names })(obstacle.message) };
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
