import type { Clock, Logger } from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { mapWhenReady, toAwaitable } from "../../lib/util/async/maybe-async.ts";
import {
  type Answer,
  type Answers,
  type Question,
  type RequestOutcomes,
  toFetchedAnswer,
} from "../../model/index.ts";
import type {
  DnsMemberList,
  DnsRegistrations,
  DnsRpcBackend,
  EmptyLookupExplainer,
} from "./interfaces.ts";
import { STALE_THRESHOLD_MS } from "./limits.ts";
import { LocalKnowledge } from "./local-knowledge.ts";
import { recordKeptLookup, recordRemoteLookup } from "./lookup-outcomes.ts";
import {
  type CatalogLookup,
  FAILED_LOOKUP,
  type LookupResult,
  type NamedLookup,
} from "./lookups.ts";
import type { DnsMetrics } from "./metrics.ts";
import { type LookupOutcome, OutageFallback } from "./outage-fallback.ts";
import {
  ADDRESS_TABLES,
  buildAddressQuestion,
  buildLookupQuestion,
  type QuestionContext,
} from "./questions.ts";
import type { UpstreamDnsForwarder } from "./recursors.ts";
import type { ResponseDependencyTracker } from "./response-dependencies.ts";
import { parseReverseName } from "./reverse-names.ts";
import type { DnsIdentity, DnsSettings } from "./settings.ts";

export interface LookupResolverOptions {
  readonly identity: DnsIdentity;
  readonly outcomes?: RequestOutcomes | undefined;
  readonly explainEmptyLookup?: EmptyLookupExplainer | undefined;
  readonly backend: DnsRpcBackend;
  readonly getToken: () => string;
  readonly answers: Answers | undefined;
  readonly members: DnsMemberList | undefined;
  readonly registrations: DnsRegistrations | undefined;
  readonly recursors: UpstreamDnsForwarder;
  readonly metrics: DnsMetrics;
  readonly logger: Logger;
  readonly clock: Clock;
}

type ReverseLookup = Extract<CatalogLookup, { kind: "reverse" }>;

/** Executes DNS lookups, synchronously if the agent's store has a current answer. */
export class LookupResolver implements Disposable {
  readonly #options: LookupResolverOptions;
  readonly #context: QuestionContext;
  readonly #knowledge: LocalKnowledge;
  readonly #fallback: OutageFallback | undefined;

  constructor(options: LookupResolverOptions) {
    const { clock, identity, answers, logger } = options;
    this.#options = options;
    this.#context = {
      ...options,
      onUnknownDatacenter: (datacenter, error) =>
        logger.debug("Lookup failed", { datacenter, error }, { isEvidence: true }),
    };
    this.#knowledge = new LocalKnowledge({ ...options, ...identity });
    this.#fallback = answers && new OutageFallback(clock, answers);
  }

  /** Reports whether a cached response may be sent. */
  canUseCache({ maxStaleMs }: DnsSettings): boolean {
    return this.#options.answers?.isTrusted(maxStaleMs) ?? true;
  }

  find(
    lookup: CatalogLookup,
    settings: DnsSettings,
    sources: ResponseDependencyTracker,
  ): LookupResult | Promise<LookupResult> {
    if (lookup.kind === "elsewhere") return this.#findElsewhere(lookup.name, settings, sources);
    if (lookup.kind === "reverse") return this.#findAddressOwner(lookup, settings, sources);
    const question = buildLookupQuestion(lookup, settings, this.#context);
    const kept = this.#findKept(question, settings, sources);
    if (kept !== undefined) return this.#serve(lookup, kept, settings, sources);
    if (!settings.allowStale || this.#options.answers?.admits(question) !== false)
      return this.#findRemote(lookup, question, settings, sources);
    const read = tryFetch(question);
    return read instanceof Promise
      ? this.#findRemote(lookup, question, settings, sources, read)
      : this.#serve(lookup, read, settings, sources);
  }

  [Symbol.dispose](): void {
    this.#fallback?.[Symbol.dispose]();
  }

  #findKept<T>(
    question: Question<T>,
    { allowStale }: DnsSettings,
    sources: ResponseDependencyTracker,
  ): Answer<T> | undefined {
    const kept = allowStale ? this.#options.answers?.find(question) : undefined;
    if (kept?.watch === undefined) sources.markUncacheable();
    else sources.reads(kept.watch);
    return kept;
  }

  /** Returns the result of a lookup that has needed no wait. */
  #serve(
    lookup: NamedLookup,
    answer: Answer<LookupResult>,
    settings: DnsSettings,
    sources: ResponseDependencyTracker,
  ): LookupResult {
    this.#countIfStale(answer);
    // Each denial must be counted, so its response is not cached.
    if (recordKeptLookup(lookup, answer, this.#options) === "denied") sources.markUncacheable();
    return this.#correctIfStale(lookup, answer, settings);
  }

  async #findRemote(
    lookup: NamedLookup,
    question: Question<LookupResult>,
    settings: DnsSettings,
    sources: ResponseDependencyTracker,
    started?: Promise<Answer<LookupResult>>,
  ): Promise<LookupResult> {
    const outcome = await this.#ask(lookup, question, settings, started);
    if (outcome.kind === "failed") return FAILED_LOOKUP;
    if (outcome.kind === "answered") return this.#correctIfStale(lookup, outcome.answer, settings);
    const related = this.#options.answers?.listRelated(question);
    const found = this.#knowledge.correct(lookup, outcome.answer.value, settings, related);
    if (found.kind !== "failed") this.#countLastAnswer(sources);
    return found;
  }

  /** Applies local knowledge to an answer that no server with a leader vouches for. */
  #correctIfStale(
    lookup: NamedLookup,
    { value, meta, watch, stalenessMs }: Answer<LookupResult>,
    settings: DnsSettings,
  ): LookupResult {
    const isCurrent =
      watch !== undefined || (meta?.knownLeader !== false && stalenessMs <= STALE_THRESHOLD_MS);
    return isCurrent ? value : this.#knowledge.correct(lookup, value, settings);
  }

  /** Searches the tables of addresses from the one at `position`. */
  #findAddressOwner(
    lookup: ReverseLookup,
    settings: DnsSettings,
    sources: ResponseDependencyTracker,
    position = 0,
  ): LookupResult | Promise<LookupResult> {
    const table = ADDRESS_TABLES[position];
    const address = parseReverseName(lookup.name);
    if (table === undefined || address === undefined) return { kind: "reverse", target: undefined };
    const finish = (target: string | undefined): LookupResult | Promise<LookupResult> =>
      target === undefined
        ? this.#findAddressOwner(lookup, settings, sources, position + 1)
        : { kind: "reverse", target };
    const question = buildAddressQuestion(
      table,
      { name: lookup.name, address },
      settings,
      this.#context,
    );
    const kept = this.#findKept(question, settings, sources);
    if (kept !== undefined) return finish(kept.value);
    return this.#ask(lookup, question, settings).then((outcome) => {
      if (outcome.kind === "failed") return FAILED_LOOKUP;
      if (outcome.kind === "last") this.#countLastAnswer(sources);
      return finish(outcome.answer.value);
    });
  }

  async #findElsewhere(
    name: string,
    settings: DnsSettings,
    sources: ResponseDependencyTracker,
  ): Promise<LookupResult> {
    sources.markUncacheable();
    const records = await this.#options.recursors
      .resolveAddresses(name, settings)
      .catch((error: unknown) => this.#logFailure("elsewhere", error));
    return records === undefined ? FAILED_LOOKUP : { kind: "elsewhere", records };
  }

  /** Asks the servers, through the store unless every lookup must reach the leader. */
  async #ask<T>(
    lookup: NamedLookup | ReverseLookup,
    question: Question<T>,
    settings: DnsSettings,
    started?: Promise<Answer<T>>,
  ): Promise<LookupOutcome<T>> {
    const answers = settings.allowStale ? this.#options.answers : undefined;
    const ask = async (): Promise<Answer<T> | undefined> => {
      const pending = started ?? answers?.refresh(question) ?? Promise.resolve(tryFetch(question));
      recordRemoteLookup(lookup, pending, this.#options);
      const answer = await pending.catch((error: unknown) => this.#logFailure(lookup.kind, error));
      if (answer !== undefined) this.#countIfStale(answer);
      return answer;
    };
    const { datacenter } = lookup.kind === "reverse" ? this.#options.identity : lookup;
    if (answers !== undefined && this.#fallback !== undefined)
      return this.#fallback.find({ question, datacenter, settings, ask });
    const answer = await ask();
    return answer === undefined ? { kind: "failed" } : { kind: "answered", answer };
  }

  #logFailure(kind: CatalogLookup["kind"], error: unknown): undefined {
    crashOnBug(error);
    this.#options.logger.warn("Lookup failed", { kind, error });
  }

  #countLastAnswer(sources: ResponseDependencyTracker): void {
    if (!sources.usesLastAnswer) this.#options.metrics.lastAnswers.add(1);
    sources.usesLastAnswer = true;
  }

  #countIfStale({ stalenessMs }: Answer<unknown>): void {
    if (stalenessMs > STALE_THRESHOLD_MS) this.#options.metrics.staleQueries.add(1);
  }
}

/** Fetches an answer without the store. An error becomes a rejection. */
function tryFetch<T>(question: Question<T>): Answer<T> | Promise<Answer<T>> {
  try {
    return toAwaitable(mapWhenReady(question.fetch(undefined), toFetchedAnswer));
  } catch (error) {
    return Promise.reject(error);
  }
}
