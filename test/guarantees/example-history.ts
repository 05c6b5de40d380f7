import assert from "node:assert/strict";
import {
  type Call,
  type Change,
  type Conditions,
  type Entry,
  History,
  type Read,
  type Restore,
  type SessionCall,
} from "./history.ts";

const STEP_MS = 10;

/** Maps keys to versions. A version is both the value and its modify index. */
type Versions = Readonly<Record<string, number>>;

/** Builds a history of consecutive calls on one agent, for the checker's own tests. */
export class ExampleHistory {
  readonly history = new History();
  conditions: Conditions = {
    restores: [],
    calm: [{ fromMs: 0, toMs: Number.POSITIVE_INFINITY }],
    wakeWithinMs: 100,
  };
  readonly #sessionCalls = new Map<string, SessionCall[]>();
  #nowMs = 0;
  #savedMs = 0;
  #tokenCreation: Call | undefined;

  wait(ms: number): this {
    this.#nowMs += ms;
    return this;
  }

  set(keys: string | readonly string[], version: number, options?: Partial<Call>): this {
    const changes = [keys].flat().map((key): Change => ({ verb: "set", key, value: `${version}` }));
    return this.#write(changes, options);
  }

  cas(key: string, from: number, to: number, options?: Partial<Call>): this {
    const expected = toEntry(key, from);
    return this.#write([{ verb: "cas", key, value: `${to}`, expected }], options);
  }

  delete(prefix: string, options?: Partial<Call>): this {
    return this.#write([{ verb: "delete-tree", key: prefix }], options);
  }

  /** Sends the same keyed write again, which the servers remember for a second. */
  repeat(index: number): this {
    const { keyedWrites } = this.history;
    keyedWrites[0] ??= { key: "k", rememberedUntilMs: this.#nowMs + 1_000, reports: [] };
    keyedWrites[0].reports.push({ ...this.#call(), index });
    return this;
  }

  /** Lists all keys. */
  read(versions: Versions, options?: Partial<Read>): this {
    const entries = Object.entries(versions).map(([key, version]) => toEntry(key, version));
    const index = Math.max(1, ...Object.values(versions));
    const query = { view: "prefix", key: "", mode: "default" } as const;
    this.history.reads.push({ ...query, entries, index, ...this.#call(options) });
    return this;
  }

  /** Repeats the last read as a blocking query. */
  watch(versions: Versions, options?: Partial<Read>): this {
    const blocking = { previous: this.#getLastRead(), waitMs: 1_000 };
    return this.read(versions, { blocking, ...options });
  }

  endWatch(final: Versions): this {
    const delivered = this.#getLastRead();
    this.history.watchEnds.push({ delivered, current: this.read(final).#getLastRead() });
    return this;
  }

  endDeletes(): this {
    this.history.deletesEndedMs = this.#nowMs;
    return this;
  }

  session(id: string, verb: SessionCall["verb"], options?: Partial<Call>): this {
    const calls = this.#sessionCalls.get(id) ?? [];
    this.#sessionCalls.set(id, calls);
    if (verb === "create")
      this.history.sessions.push({ id, key: "lock", ttlMs: 1_000, lockDelayMs: 500, calls });
    calls.push({ ...this.#call(options), verb });
    return this;
  }

  command(fromMs: number, toMs: number, lostMs?: number): this {
    this.history.commands.push({ client: "client", lock: "lock", fromMs, toMs, lostMs });
    return this;
  }

  /** Creates the token of all later calls. */
  createToken(): this {
    this.#tokenCreation = this.#call({ agent: "b" });
    return this;
  }

  firstSession(outcome: Call["outcome"]): this {
    this.history.firstSessions.push(this.#call({ outcome }));
    return this;
  }

  nonGrowing(outcome: Call["outcome"]): this {
    const probe = { description: "a write", expected: "ok", sinceMs: 0, wasFull: true } as const;
    this.history.nonGrowingCalls.push({ ...this.#call({ outcome }), ...probe });
    return this;
  }

  save(): this {
    this.#savedMs = this.#call().toMs;
    return this;
  }

  restore(options?: Partial<Restore>): this {
    const restore = { ...this.#call(), savedMs: this.#savedMs, isCertain: true, ...options };
    return this.#assume({ restores: [...this.conditions.restores, restore] });
  }

  /** Starts a fault that never ends. */
  fault(): this {
    return this.#assume({ calm: [{ fromMs: 0, toMs: this.#nowMs }] });
  }

  #assume(conditions: Partial<Conditions>): this {
    this.conditions = { ...this.conditions, ...conditions };
    return this;
  }

  #getLastRead(): Read {
    return this.history.reads.at(-1) ?? assert.fail("The history has no read");
  }

  #write(changes: readonly Change[], options: Partial<Call> | undefined): this {
    this.history.writes.push({ ...this.#call(options), changes });
    return this;
  }

  #call(options?: Partial<Call>): Call {
    const period = { fromMs: this.#nowMs, toMs: this.#nowMs + STEP_MS };
    const caller = { client: "client", agent: "a", run: 1, tokenCreation: this.#tokenCreation };
    const call: Call = { ...caller, ...period, outcome: "ok", ...options };
    this.history.calls.push(call);
    this.wait(STEP_MS);
    return call;
  }
}

function toEntry(key: string, version: number): Entry {
  return { key, value: `${version}`, modifyIndex: version };
}
