import assert from "node:assert/strict";
import { markActivity, setActivityEndListener } from "../../../../src/lib/util/activity.ts";
import { defineExemption } from "../cases.ts";
import type { WorldAgent } from "../interfaces.ts";
import { ENDINGS, type EndingName, mayInvoke } from "./endings.ts";
import type { Breach, Decision, Finding, PromiseDefinition, Via } from "./interfaces.ts";
import { PATIENCE_MS, type Site } from "./site/site.ts";

/** Each decision is polled at a random time in each period of an event. The periods grow. */
const POLL_PERIOD_MS = { first: 700, growth: 4, max: 10_000 };
const RETRY_MS = 500;
/** The longest time between the work that decisions begin and the event that interrupts it. */
const MAX_HEAD_START_MS = 20_000;
const WATCH_RETRY_MS = 50;

const countEnding = new Map(
  Object.keys(ENDINGS).map((name) => [name, defineExemption(`a promise that ends with ${name}`)]),
);

/** A promise as it is made through one interface, or by one event. */
interface Entry {
  readonly promise: PromiseDefinition;
  /** `undefined` if an event has made the decision, so that it is not made again. */
  readonly via: Via | undefined;
  /** `undefined` while the promise is not in force. */
  decision: Decision | undefined;
  /** Rises with each change, so that an answer to an earlier question is not judged. */
  version: number;
}

/** Runs the `prepare` of a promise in the ledger's cluster. */
type Prepare = (promise: PromiseDefinition, via: Via) => Promise<Decision>;

/** The decisions that are in force at one moment. */
export type Decisions = ReadonlyMap<Entry, Decision | undefined>;

/** Knows which of the operator's decisions must be in force, and checks that they are. */
export class Ledger {
  readonly breaches: Breach[] = [];
  /** The names of the promises that a probe and its control have confirmed. */
  readonly confirmed = new Set<string>();
  /** Whether a promise is broken that no decision can mend, so that the run cannot go on. */
  isBeyondRepair = false;
  readonly #site: Site;
  readonly #prepare: Prepare;
  readonly #promises: readonly PromiseDefinition[];
  readonly #entries = new Set<Entry>();
  readonly #madeBefore = new Set<Entry>();
  /** The decisions that a running restore will bring back. */
  readonly #returning = new Map<Entry, Decision | undefined>();
  #event = "";

  constructor(site: Site, promises: readonly PromiseDefinition[], prepare: Prepare) {
    const { kind, random } = site;
    this.#site = site;
    this.#prepare = prepare;
    this.#promises = promises.filter(({ appliesTo }) => appliesTo?.(kind) ?? true);
    for (const promise of this.#promises) {
      if (promise.prepare === undefined) continue;
      const vias = promise.vias === "either" ? [random.pick<Via>(["cli", "http"])] : promise.vias;
      for (const via of vias) this.#entries.add({ promise, via, decision: undefined, version: 0 });
    }
  }

  /** Adds a decision that an event has made. */
  add(promise: PromiseDefinition, decision: Decision): void {
    if (this.#promises.includes(promise))
      this.#entries.add({ promise, via: undefined, decision, version: 0 });
  }

  listInForce(): Decisions {
    return new Map([...this.#entries].map((entry) => [entry, entry.decision]));
  }

  /** Ends the promises that the manual lets the running event end. A backup brings its own back. */
  end(ending: EndingName, restored?: Decisions): void {
    assert.ok(mayInvoke(this.#event, ending), `${this.#event} must not cause "${ending}"`);
    for (const entry of this.#entries) {
      if (!entry.promise.endedBy.includes(ending)) continue;
      if (entry.decision !== undefined) countEnding.get(ending)?.();
      const hasEndedForGood = this.#returning.has(entry) && !this.#returning.get(entry);
      this.#returning.set(entry, hasEndedForGood ? undefined : restored?.get(entry));
      setDecision(entry, undefined);
    }
  }

  /** Runs an event, and polls all decisions meanwhile. */
  async pollDuring<T>(event: string, work: () => Promise<T>): Promise<T> {
    await this.#beginWork();
    const polling = new AbortController();
    this.#event = event;
    if (!this.#site.hasCurrentFormat && mayInvoke(event, "previous format"))
      this.end("previous format");
    for (const entry of this.#entries) {
      void this.#poll(entry, polling.signal);
      void this.#watch(entry, polling.signal);
    }
    try {
      return await work();
    } finally {
      polling.abort();
      for (const [entry, decision] of this.#returning) setDecision(entry, decision);
      this.#returning.clear();
      this.#event = "";
    }
  }

  /** Probes one promise through an agent without a pause, until `isDone` returns true. */
  async pollClosely(
    promise: PromiseDefinition,
    agent: WorldAgent,
    isDone: () => boolean,
  ): Promise<void> {
    const entries = [...this.#entries].filter((entry) => entry.promise === promise);
    do {
      await this.#site.world.scheduler.sleep(1);
      for (const entry of entries) await this.#ask(entry, (each) => each.probe(agent, false));
    } while (!isDone());
  }

  /** Waits until each probe and control has shown that its promise is kept. */
  async confirm(entries: Iterable<Entry> = this.#entries): Promise<void> {
    await Promise.all([...entries].map((entry) => this.#confirm(entry)));
  }

  confirmOne(promise: PromiseDefinition): Promise<void> {
    return this.confirm([...this.#entries].filter((entry) => entry.promise === promise));
  }

  /** Lets the operator change some decisions. */
  async revise(away?: readonly WorldAgent[]): Promise<void> {
    const revised = [...this.#entries].filter(({ decision }) => decision?.revise !== undefined);
    for (const entry of revised) {
      const { decision } = entry;
      setDecision(entry, undefined);
      await decision?.revise?.(away);
      setDecision(entry, decision);
    }
    if (away === undefined) await this.confirm(revised);
  }

  /** Makes each decision that is not in force. `saveBackup` runs before any takes effect. */
  async makeMissing(saveBackup?: () => Promise<void>): Promise<void> {
    const site = this.#site;
    const drafts = new Map<Entry, Decision>();
    const called = new Map<PromiseDefinition, Set<string>>();
    const getCalls = ({ promise }: Entry): Set<string> =>
      called.set(promise, called.get(promise) ?? new Set()).get(promise) ?? new Set();
    for (const entry of this.#entries) {
      const { promise, via, decision } = entry;
      if (via === undefined || (decision !== undefined && !decision.isSpent?.())) continue;
      if (promise.canBeMade?.(site) === false) continue;
      using _recording = recordCalls(getCalls(entry));
      site.trace(`preparing: ${describe(entry)}`);
      drafts.set(entry, await this.#prepare(promise, via));
    }
    const firsts = [...drafts.keys()].filter((entry) => !this.#madeBefore.has(entry));
    for (const entry of firsts) await this.#expectUndecided(entry, drafts.get(entry));
    await saveBackup?.();
    for (const [entry, decision] of drafts) {
      using _recording = recordCalls(getCalls(entry));
      await decision.decide?.();
      setDecision(entry, decision);
    }
    for (const entry of firsts) {
      const uncalled = entry.promise.methods.filter((method) => !getCalls(entry).has(method));
      if (uncalled.length > 0) this.#report(entry, `making it does not call ${uncalled}`);
      this.#madeBefore.add(entry);
    }
    await this.confirm(drafts.keys());
    // Otherwise, a promise that breaks as it is made would be reported again after each event.
    for (const entry of drafts.keys()) if (!entry.decision) this.#entries.delete(entry);
  }

  async #beginWork(): Promise<void> {
    const { world, random } = this.#site;
    const begun = [...this.#entries].flatMap(({ decision }) => decision?.begin?.() ?? []);
    if (begun.length === 0) return;
    await Promise.all(begun);
    await world.scheduler.sleep(random.between(0, MAX_HEAD_START_MS));
  }

  /** Checks that the probe can fail, because it must do so before the decision. */
  async #expectUndecided(entry: Entry, draft: Decision | undefined): Promise<void> {
    if (draft?.decide === undefined) return;
    const site = this.#site;
    await site.waitFor(`the probe of "${describe(entry)}" fails before the decision`, async () => {
      const finding = await draft.probe(site.random.pick(site.runningServers), false);
      return finding?.isBroken === true;
    });
  }

  async #confirm(entry: Entry): Promise<void> {
    const site = this.#site;
    const { scheduler } = site.world;
    const { patienceMs = PATIENCE_MS } = entry.promise;
    const deadline = scheduler.now + patienceMs;
    for (; entry.decision !== undefined; await scheduler.sleep(RETRY_MS)) {
      const agent = site.random.pick(site.running);
      const finding = await this.#ask(entry, async (decision) => {
        const probed = await decision.probe(agent, true);
        return probed ?? decision.control?.(agent);
      });
      if (finding === undefined) return void this.confirmed.add(entry.promise.name);
      site.trace(`not confirmed: ${describe(entry)}: ${finding.text}`);
      if (scheduler.now > deadline) this.#report(entry, `for ${patienceMs} ms, ${finding.text}`);
    }
  }

  async #poll(entry: Entry, signal: AbortSignal): Promise<void> {
    const { world, random } = this.#site;
    const { first, growth, max } = POLL_PERIOD_MS;
    for (let periodMs = first; ; periodMs = Math.min(periodMs * growth, max)) {
      const delayMs = random.between(0, periodMs);
      await world.scheduler.sleep(delayMs);
      if (signal.aborted) return;
      const agent = random.pick(world.agents);
      await this.#ask(entry, (decision) => decision.probe(agent, false), signal);
      await world.scheduler.sleep(periodMs - delayMs);
    }
  }

  async #watch(entry: Entry, signal: AbortSignal): Promise<void> {
    const { world } = this.#site;
    const { watch } = entry.decision ?? {};
    for (let index = "0"; watch !== undefined && !signal.aborted; ) {
      const { version } = entry;
      const path = `/v1/${watch.path}?index=${index}&wait=10s`;
      const result = await world.leader()?.http("GET", path, { signal });
      const isValid = result?.status === 200 && version === entry.version && !signal.aborted;
      index = isValid ? String(result.headers["x-consul-index"]) : "0";
      if (!isValid) await world.scheduler.sleep(WATCH_RETRY_MS);
      else await this.#ask(entry, async () => watch.judge(result));
    }
  }

  /** Returns the finding about a decision, and reports it if the promise is broken. */
  async #ask(
    entry: Entry,
    find: (decision: Decision) => Promise<Finding>,
    signal?: AbortSignal,
  ): Promise<Finding> {
    const { decision, version } = entry;
    const finding = decision && (await find(decision));
    if (finding?.isBroken && version === entry.version && !signal?.aborted)
      this.#report(entry, finding.text);
    return finding;
  }

  #report(entry: Entry, text: string): void {
    const site = this.#site;
    site.trace(`BROKEN: ${describe(entry)}: ${text}`);
    const via = entry.via === undefined ? "" : ` (decided by ${entry.via})`;
    this.breaches.push({ promise: entry.promise.name, text: `${text}${via}` });
    const canBeMadeAgain = entry.decision?.decide !== undefined || entry.promise.endedBy.length > 0;
    if (entry.via !== undefined && !canBeMadeAgain) this.isBeyondRepair = true;
    setDecision(entry, undefined);
  }
}

function setDecision(entry: Entry, decision: Decision | undefined): void {
  entry.decision = decision;
  entry.version++;
}

function describe({ promise, via }: Entry): string {
  return via === undefined ? promise.name : `${promise.name} (${via})`;
}

/** Collects the RPC methods that any server dispatches until the result is disposed. */
function recordCalls(methods: Set<string>): Disposable {
  markActivity("unknown", "");
  setActivityEndListener((kind, name) => kind === "rpc" && methods.add(name));
  return {
    [Symbol.dispose]() {
      markActivity("unknown", "");
      setActivityEndListener(undefined);
    },
  };
}
