// Runs the real gate, participant and coordinator against two model stores, on virtual time.
import assert from "node:assert/strict";
import { setImmediate } from "node:timers/promises";
import {
  Coordinator,
  type CutoverRequest,
  type Omissions,
} from "../../../../src/daemon/migration/cutover/coordinator.ts";
import {
  DEFAULT_MAX_PAUSE_MS,
  HOLD_GRACE_MS,
} from "../../../../src/daemon/migration/cutover/limits.ts";
import { Participant } from "../../../../src/daemon/migration/cutover/participant.ts";
import type { SiteMember } from "../../../../src/daemon/migration/cutover/preflight.ts";
import {
  type CutoverStore,
  getOtherStore,
  INITIAL_RECORD,
  type MigrationRecord,
  type StoreName,
  type StoreUsage,
} from "../../../../src/daemon/migration/cutover/store.ts";
import type { Clock, MonotonicMs, UnixMs } from "../../../../src/lib/platform/index.ts";
import { getErrorMessage } from "../../../../src/lib/util/errors.ts";

interface Content {
  record: MigrationRecord | undefined;
  recordIndex: number;
  readonly confirmations: Map<string, number>;
  /** The index at which each key was written. */
  readonly keys: Map<string, number>;
}

class ModelStore {
  content: Content = {
    record: undefined,
    recordIndex: 0,
    confirmations: new Map(),
    keys: new Map(),
  };
  index = 0;
  downUntil = 0;
  /** Objects that snapshots omit. */
  readonly objects = new Set<string>();
  readonly watchers: (() => void)[] = [];

  put(key: string): void {
    this.content.keys.set(key, ++this.index);
  }

  notify(): void {
    for (const wake of this.watchers.splice(0)) wake();
  }
}

/** One run of an agent. Its timers never fire after it has been killed. */
interface Process {
  readonly name: string;
  readonly clock: Clock;
  isAlive: boolean;
  cutOffUntil: number;
  frozenUntil: number;
}

export class CutoverWorld {
  readonly stores = { consul: new ModelStore(), kvorum: new ModelStore() };
  readonly members: SiteMember[] = [{ name: "server", role: "consul-server", isAlive: true }];
  usage: StoreUsage = { datacenters: ["dc1"], sessions: [], services: [] };
  /** The store that the last commit named. */
  active: StoreName = "consul";
  now = 0;
  failedRequests = 0;
  /** The time that the next copy spends between saving and restoring. */
  nextCopyMs = 0;
  losses: Omissions["losses"] = [];
  /** What the standby store has, and the active one cannot hold. */
  standbyLosses: Omissions["losses"] = [];
  /** When the lock delay of the key `lock` ends. */
  lockDelayEndsAt = 0;
  /** Called before and after each operation of the protocol. */
  onStep = (): void => undefined;
  onRestored = (): void => undefined;
  readonly #agents = new Map<string, { process: Process; participant: Participant }>();
  readonly #disks = new Map<string, MigrationRecord>();
  readonly #timers = new Set<{ readonly at: number; readonly run: () => void }>();
  readonly #acknowledged: string[] = [];
  readonly #violations: string[] = [];
  readonly #lastSuccess = new Map<string, number>();
  #random: number;

  constructor(seed: number) {
    this.#random = seed * 7_919 + 1;
    for (const name of ["a", "b", "c"]) {
      this.members.push({ name, role: "participant", isAlive: true });
      this.start(name);
    }
  }

  random(below: number): number {
    this.#random = (this.#random * 48_271) % 2_147_483_647;
    return this.#random % below;
  }

  after(ms: number, run: () => void): Disposable {
    const timer = { at: this.now + ms, run };
    this.#timers.add(timer);
    return { [Symbol.dispose]: () => void this.#timers.delete(timer) };
  }

  async runUntil(what: string, isDone: () => boolean): Promise<void> {
    const limit = this.now + 120_000;
    for (await setImmediate(); !isDone(); await setImmediate()) {
      const next = [...this.#timers].reduce((a, b) => (b.at < a.at ? b : a));
      this.#timers.delete(next);
      this.now = next.at;
      next.run();
      assert.equal(this.#violations[0], undefined);
      if (this.now > limit) assert.fail(`Timed out waiting until ${what}`);
    }
  }

  /** Waits until every agent serves requests, and checks that the active store is complete. */
  async settle(): Promise<void> {
    const since = this.now;
    await this.runUntil("all agents serve requests", () =>
      [...this.#agents].every(
        ([name, { participant }]) =>
          participant.gate.isOpen && (this.#lastSuccess.get(name) ?? 0) > since,
      ),
    );
    const { keys } = this.stores[this.active].content;
    assert.deepEqual(
      this.#acknowledged.filter((key) => !keys.has(key)),
      [],
      "lost writes",
    );
    assert.deepEqual(this.#violations, []);
  }

  start(name: string): void {
    const clock: Clock = {
      now: () => this.now as MonotonicMs,
      wall: () => this.now as UnixMs,
      soon: (run) => void clock.after(0, run),
      after: (ms, run) => {
        const fire = (): void => {
          if (this.now < process.frozenUntil)
            timer = this.after(process.frozenUntil - this.now, fire);
          else if (process.isAlive) run();
        };
        let timer = this.after(ms, fire);
        return { [Symbol.dispose]: () => timer[Symbol.dispose]() };
      },
    };
    const process: Process = { name, clock, isAlive: true, cutOffUntil: 0, frozenUntil: 0 };
    const participant = new Participant({
      name,
      stores: this.#connect(process),
      record: this.#disks.get(name) ?? INITIAL_RECORD,
      save: async (record) => void this.#disks.set(name, record),
      clock,
      logger: { info: () => undefined, warn: () => undefined },
    });
    this.#agents.set(name, { process, participant });
    void participant.run(new AbortController().signal);
    void this.#runClient(process, participant);
  }

  kill(name: string): void {
    this.#getAgent(name).process.isAlive = false;
    this.#agents.delete(name);
  }

  freeze(name: string, ms: number): void {
    this.#getAgent(name).process.frozenUntil = this.now + ms;
  }

  cutOff(name: string, ms: number): void {
    this.#getAgent(name).process.cutOffUntil = this.now + ms;
  }

  /** Starts a command. Its result is an empty string for success, or else the error message. */
  command(
    name: string,
    to: StoreName,
    request: Partial<CutoverRequest> = {},
  ): { readonly result: () => string | undefined } {
    const { process, participant } = this.#getAgent(name);
    const site = {
      stores: this.#connect(process),
      participant,
      clock: process.clock,
      listMembers: () => this.members,
      copy: () => this.#copy(process, to),
      findLosses: async (from: StoreName) => (from === to ? this.standbyLosses : this.losses),
    };
    let result: string | undefined;
    new Coordinator(site, {
      to,
      maxPauseMs: DEFAULT_MAX_PAUSE_MS,
      isDryRun: false,
      acceptedLosses: [],
      signal: new AbortController().signal,
      report: () => undefined,
      ...request,
    })
      .run()
      .then(
        () => (result = ""),
        (error: unknown) => (result = getErrorMessage(error)),
      );
    return { result: () => result ?? (process.isAlive ? undefined : "The agent was killed") };
  }

  /** Runs a command on agent `a` to its end, and lets the site settle. */
  async cutOver(to: StoreName, request: Partial<CutoverRequest> = {}): Promise<string> {
    const { result } = this.command("a", to, request);
    await this.runUntil("the command ends", () => result() !== undefined);
    await this.settle();
    return result() ?? "";
  }

  #getAgent(name: string): { process: Process; participant: Participant } {
    return this.#agents.get(name) ?? assert.fail(`${name} is not running`);
  }

  #sleep({ clock }: Process, ms: number): Promise<void> {
    return new Promise((resolve) => clock.after(ms, resolve));
  }

  /** Delivers a request even if its sender dies. A fault may lose the request or the response. */
  #send<T>(
    process: Process,
    name: StoreName,
    apply: (store: ModelStore) => T,
    delayMs = 0,
  ): Promise<T> {
    const store = this.stores[name];
    const isLost = (): boolean => this.now < Math.max(store.downUntil, process.cutOffUntil);
    return new Promise((resolve, reject) => {
      const fail = (): void => void process.clock.after(1_000, () => reject(new Error("Timeout")));
      this.after(1 + this.random(20) + delayMs, () => {
        if (isLost()) return fail();
        const result = apply(store);
        process.clock.after(1 + this.random(20), () => (isLost() ? fail() : resolve(result)));
      });
    });
  }

  #step<T>(process: Process, name: StoreName, apply: (store: ModelStore) => T): Promise<T> {
    this.onStep();
    if (!process.isAlive) return new Promise(() => undefined);
    return this.#send(process, name, (store) => {
      const result = apply(store);
      this.onStep();
      return result;
    });
  }

  async #copy(process: Process, to: StoreName): Promise<Omissions> {
    const saved = await this.#step(process, getOtherStore(to), ({ content, index }) => ({
      content: structuredClone(content),
      index,
    }));
    const delayedKeys = this.now < this.lockDelayEndsAt ? ["lock"] : [];
    const delayMs = this.nextCopyMs;
    this.nextCopyMs = 0;
    await this.#sleep(process, delayMs);
    await this.#step(process, to, (store) => {
      if (this.active === to) this.#violations.push("A copy overwrote the active store");
      store.content = saved.content;
      store.index = Math.max(store.index, saved.index) + 1;
      store.notify();
      this.onRestored();
    });
    return { losses: this.losses, delayedKeys };
  }

  async #runClient(process: Process, { gate }: Participant): Promise<void> {
    for (;;) {
      const key = `${process.name}-${this.now}`;
      const startedAt = this.now;
      const newest = this.#acknowledged.at(-1);
      const kind = this.random(3) === 0 ? "read" : "write";
      const apply = (store: ModelStore): string | undefined => {
        if (kind === "read")
          return newest && !store.content.keys.has(newest) ? "A read was stale" : undefined;
        store.put(key);
        return store === this.stores[this.active] ? undefined : "The standby acknowledged a write";
      };
      const overdue = process.clock.after(DEFAULT_MAX_PAUSE_MS + HOLD_GRACE_MS + 3_000, () => {
        if (startedAt >= process.frozenUntil)
          this.#violations.push("A request was held for too long");
      });
      try {
        const violation = await gate.run({
          kind,
          signal: new AbortController().signal,
          send: (store) => this.#send(process, store, apply, this.random(400)),
        });
        if (violation !== undefined) this.#violations.push(violation);
        if (kind === "write") this.#acknowledged.push(key);
        this.#lastSuccess.set(process.name, startedAt);
      } catch {
        this.failedRequests++;
      }
      overdue[Symbol.dispose]();
      await this.#sleep(process, this.random(400));
    }
  }

  #connect(process: Process): Record<StoreName, CutoverStore> {
    const open = (name: StoreName): CutoverStore => {
      const step = <T>(apply: (content: Content, store: ModelStore) => T): Promise<T> =>
        this.#step(process, name, (store) => apply(store.content, store));
      return {
        readRecord: async (afterIndex = 0, waitMs = 0) => {
          if (afterIndex > 0 && this.stores[name].content.recordIndex === afterIndex)
            await new Promise<void>((resolve) => {
              process.clock.after(waitMs, resolve);
              // Some agents learn of a change much later than others.
              this.stores[name].watchers.push(() => process.clock.after(this.random(200), resolve));
            });
          return step(({ record, recordIndex }) => ({ record, index: recordIndex }));
        },
        writeRecord: (record, index) =>
          step((content, store) => {
            if (content.recordIndex !== index) return false;
            content.record = record;
            content.recordIndex = ++store.index;
            if (record.isCommit === true) this.active = record.store;
            store.notify();
            return true;
          }),
        writeConfirmation: (agent, version) =>
          step(({ confirmations }, store) => {
            if (confirmations.get(agent) !== version) store.index++;
            confirmations.set(agent, version);
          }),
        deleteConfirmation: (agent) =>
          step(({ confirmations }) => void confirmations.delete(agent)),
        readConfirmations: () => step(({ confirmations }) => new Map(confirmations)),
        readUsage: () => step(() => this.usage),
        readKeyIndex: () => step((_, store) => store.index),
        hashKeys: () => step(({ keys }) => ({ count: keys.size, hash: [...keys].join() })),
        listObjects: () => step((_, store) => store.objects),
        visitItems: (visit) =>
          step(({ keys }) => {
            const flags = { mayChange: false, mayExpire: false };
            for (const [key, index] of keys)
              visit({ name: `key ${key}`, createIndex: index, modifyIndex: index, ...flags });
          }),
      };
    };
    return { consul: open("consul"), kvorum: open("kvorum") };
  }
}
