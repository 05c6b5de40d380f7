import type { ConsumerSubject } from "../../../lib/util/consumers.ts";
import { createMask, type Mask } from "../mask.ts";
import { isSubjectSelected, KeySource } from "./key-source.ts";
import { LOCAL_DATACENTER_QUERY, type SharedQueryContext } from "./queries.ts";
import { type InputListener, QueryWatch } from "./query-watch.ts";
import { type Obstacle, Rendering } from "./rendering.ts";
import { getSubjectId, selectOldest, type Versions } from "./versions.ts";

/** Watches exactly the inputs that the last rendering has asked for. */
export class TemplateInputs implements AsyncDisposable {
  readonly #context: SharedQueryContext;
  readonly #listener: InputListener;
  readonly #watches = new Map<string, QueryWatch>();
  /** By datacenter, where "" is the client's own. */
  readonly #keySources = new Map<string, KeySource>();
  readonly #tasks = new Set<Promise<unknown>>();
  /** The subjects of the last rendering by ID, and whether their names are free of values. */
  #subjects: ReadonlyMap<string, boolean> = new Map();
  /** The keys and folders that the first rendering has asked for, before it knew any value. */
  #firstNames: ReadonlySet<string> | undefined;
  /** Reads the name of the agent's datacenter, once a rendering has named any. */
  #localDatacenter: QueryWatch | undefined;

  constructor(context: SharedQueryContext, listener: InputListener) {
    this.#context = context;
    this.#listener = listener;
  }

  /** Whether an input has neither a result nor an error yet. */
  get isLoading(): boolean {
    return [...this.#watches.values(), ...this.#keySources.values()].some((it) => it.isLoading);
  }

  /**
   * The newest versions of the keys, prefixes and services that the last rendering has asked for.
   * Omits those of other datacenters, those that have not loaded, and names that may hold a value.
   */
  get versions(): Versions {
    const local = new Set(["", this.#localDatacenter?.text]);
    const all = [
      ...[...this.#keySources].flatMap(([dc, { versions }]) => (local.has(dc) ? versions : [])),
      ...[...this.#watches.values()].flatMap(({ service, version }) =>
        version !== undefined && local.has(service?.datacenter) ? version : [],
      ),
    ];
    return selectOldest(all.filter((input) => this.#subjects.get(getSubjectId(input))));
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
    let mask: Mask | undefined;
    const hideValues: Mask = (text) => {
      mask ??= this.#createMask(rendering, templates);
      return mask(text);
    };
    this.#recordSubjects(rendering, hideValues);
    let { obstacle } = rendering;
    if (obstacle !== undefined && obstacle.kind !== "loading")
      obstacle = { ...obstacle, message: hideValues(obstacle.message) };
    // The old watches stay, because a change to one of them can reduce the number of inputs.
    if (!rendering.isOverLimit) this.#watch(rendering);
    return obstacle;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#watch(new Rendering());
    this.#localDatacenter?.[Symbol.dispose]();
    await Promise.all(this.#tasks);
  }

  /** Examines each name once, while the values from which it may have been built are known. */
  #recordSubjects({ queries, keyUsages }: Rendering, hideValues: Mask): void {
    this.#firstNames ??= new Set(
      [...keyUsages.values()].flatMap(({ certain, guesses }) => [...certain, ...guesses]),
    );
    const firstNames = this.#firstNames;
    // A view can still have a name that was built from an earlier value.
    const keys = [...keyUsages].flatMap(([datacenter, { certain, guesses }]) =>
      (this.#keySources.get(datacenter)?.versions ?? []).filter(
        (subject) => isSubjectSelected(subject, certain) || isSubjectSelected(subject, guesses),
      ),
    );
    const isFreeOfValues = (subject: ConsumerSubject): boolean =>
      (subject.Kind !== "service" && isSubjectSelected(subject, firstNames)) ||
      hideValues(subject.Name) === subject.Name;
    const services = [...queries.values()].flatMap(({ service }): ConsumerSubject[] =>
      service === undefined ? [] : [{ Kind: "service", Name: service.name }],
    );
    const entries = [...keys, ...services].map((subject) => {
      const id = getSubjectId(subject);
      return [id, this.#subjects.get(id) ?? isFreeOfValues(subject)] as const;
    });
    this.#subjects = new Map(entries);
  }

  /** Returns a function that redacts values, since templates can build key names from them. */
  #createMask({ queries, keyUsages }: Rendering, templates: readonly string[]): Mask {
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
    return createMask({ values, templates, names });
  }

  #watch({ queries, keyUsages }: Rendering): void {
    disposeUnused(this.#watches, queries);
    disposeUnused(this.#keySources, keyUsages);
    for (const [id, query] of queries) {
      if (this.#watches.has(id)) continue;
      const watch = new QueryWatch(query, this.#context, this.#listener);
      this.#watches.set(id, watch);
      this.#track(watch.ended);
    }
    for (const [datacenter, { certain, guesses }] of keyUsages) {
      const source = this.#keySources.get(datacenter) ?? this.#createKeySource(datacenter);
      this.#keySources.set(datacenter, source);
      source.select(certain, guesses);
    }
    const named = [
      ...keyUsages.keys(),
      ...[...queries.values()].map((it) => it.service?.datacenter),
    ];
    if (this.#localDatacenter !== undefined || !named.some(Boolean)) return;
    const { onVersions } = this.#listener;
    const listener = { onChange: onVersions, onVersions };
    this.#localDatacenter = new QueryWatch(LOCAL_DATACENTER_QUERY, this.#context, listener);
    this.#track(this.#localDatacenter.ended);
  }

  #createKeySource(datacenter: string): KeySource {
    const track = (task: Promise<unknown>): void => this.#track(task);
    return new KeySource({ ...this.#context, ...this.#listener, datacenter, track });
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
