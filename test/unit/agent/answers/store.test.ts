import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { setImmediate } from "node:timers/promises";
import { AnswerStore } from "../../../../src/agent/answers/index.ts";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import {
  ANSWER_LEASE_MS,
  type AnswerTracking,
  type Invalidations,
  MAX_SMALL_LOOKUP_ROWS,
  type Question,
  type StreamPosition,
  type TrackerHeartbeat,
} from "../../../../src/model/index.ts";
import { ManualClock } from "../../../support/manual-clock.ts";

/** The difference between the clocks of the server and the agent. */
const SERVER_CLOCK_OFFSET_MS = 70_000;

/** A store, and a server whose only answer is its index. */
class Site {
  readonly clock = new ManualClock();
  readonly calls: string[] = [];
  floor: StreamPosition = { index: 0 };
  index = 1;
  rows = 1;
  tracker = "a";
  isCurrent = true;
  renewalError: KvorumError | undefined;
  /** Delays the responses to fetches. */
  gate: Promise<void> | undefined;
  heartbeat: TrackerHeartbeat | undefined;
  readonly #tracked = new Set<number>();
  #pending: number[] = [];
  #endWait = () => {};
  readonly store = new AnswerStore({
    clock: this.clock,
    isServer: false,
    isOutage: () => false,
    servers: {
      backend: {
        call: (method, request) => this.#call(method, request as never) as never,
        followTracker: () => this.heartbeat,
      },
      floor: {
        get: () => this.floor,
        raise: async (fetchPosition) => {
          this.floor = await fetchPosition();
        },
      },
    },
  });

  async lookUp(changes: Partial<Question<number>> = {}): Promise<number> {
    const question: Question<number> = {
      asker: "dns",
      key: "web",
      token: "",
      maxStaleMs: Number.POSITIVE_INFINITY,
      reuseMs: 0,
      fetch: (tracking) => this.#fetch(tracking),
      ...changes,
    };
    return (this.store.find(question) ?? (await this.store.refresh(question))).value;
  }

  /** Repeats the lookup until its answer is tracked. */
  async keep(): Promise<this> {
    for (let round = 0; round < 3; round++) await this.lookUp().then(() => setImmediate());
    this.calls.length = 0;
    return this;
  }

  /** Changes the answer. Unless `isDelivered`, only a renewal reveals that. */
  async change(isDelivered = true): Promise<void> {
    this.index++;
    this.#pending.push(...this.#tracked);
    this.#tracked.clear();
    if (isDelivered) this.#endWait();
    await setImmediate();
  }

  /** Delivers a heartbeat that vouches for a tracker, and was sent `delayMs` ago. */
  sendHeartbeat({ tracker = this.tracker, delayMs = 0 } = {}): void {
    const receivedAt = this.clock.now();
    const serverTime = SERVER_CLOCK_OFFSET_MS + receivedAt - delayMs;
    this.heartbeat = { report: [tracker, this.index, "", 0], serverTime, receivedAt };
  }

  async #fetch(tracking: AnswerTracking | undefined) {
    this.calls.push("fetch");
    const isTracked = tracking?.tracker === this.tracker;
    if (isTracked) this.#tracked.add(tracking.id);
    const { index, rows } = this;
    await this.gate;
    const meta = { index, lastContactMs: 0, knownLeader: true, ...(isTracked && { isTracked }) };
    return { value: index, rows, meta };
  }

  async #call(method: string, { acknowledged }: { acknowledged: number }) {
    if (method === "Answers.Wait") await new Promise<void>((end) => (this.#endWait = end));
    else this.calls.push(method);
    if (method === "Status.WriteMark") return { index: this.index, epoch: "" };
    if (this.renewalError !== undefined) throw this.renewalError;
    return {
      tracker: this.tracker,
      sequence: this.#pending.length,
      ids: this.#pending.slice(acknowledged),
      position: { index: this.index },
      isCurrent: this.isCurrent,
      lastContactMs: 0,
      serverTime: SERVER_CLOCK_OFFSET_MS + this.clock.now(),
    } satisfies Invalidations;
  }
}

describe("a tracked answer", () => {
  it("costs one renewal for each lease, however often it is served", async () => {
    const site = await new Site().keep();
    for (let ms = 0; ms < 3_000; ms += 10) {
      site.clock.advanceTo(ms);
      assert.equal(await site.lookUp(), 1);
      await setImmediate();
    }
    assert.deepEqual(site.calls, Array(4).fill("Answers.Renew"));
  });

  it("costs a renewal only every minute or two while heartbeats vouch for it", async () => {
    const site = await new Site().keep();
    for (let ms = 0; ms < 150_000; ms += 250) {
      site.clock.advanceTo(ms);
      assert.equal(await site.lookUp(), 1);
      if (ms % 500 === 0) site.sendHeartbeat();
      await setImmediate();
    }
    assert.deepEqual(site.calls, ["Answers.Renew"]);
  });

  it("needs no renewal for a later floor that a heartbeat has reached", async () => {
    const site = await new Site().keep();
    site.clock.advanceTo(100);
    site.floor = { index: ++site.index };
    site.sendHeartbeat();
    assert.deepEqual([await site.lookUp(), site.calls], [1, []]);
  });

  for (const [flaw, heartbeat] of [
    ["was delayed by a second", { delayMs: ANSWER_LEASE_MS }],
    ["concerns another tracker", { tracker: "b" }],
  ] as const)
    it(`does not outlast a lost invalidation through a heartbeat that ${flaw}`, async () => {
      const site = await new Site().keep();
      await site.change(false);
      site.clock.advanceTo(1_500);
      site.sendHeartbeat(heartbeat);
      assert.equal(await site.lookUp(), 2);
    });

  it("is fetched again only at the first lookup after its changes", async () => {
    const site = await new Site().keep();
    for (const _ of [1, 2, 3]) await site.change();
    assert.deepEqual(site.calls, []);
    assert.deepEqual([await site.lookUp(), await site.lookUp()], [4, 4]);
    assert.deepEqual(site.calls, ["fetch"]);
  });

  const causes: Record<string, (site: Site) => unknown> = {
    "the lease ends": ({ clock }) => clock.advanceTo(ANSWER_LEASE_MS),
    "another read has shown a later index": (site) => (site.floor = { index: 2 }),
    "another read has shown a new epoch": (site) => (site.floor = { index: 1, epoch: "e" }),
    "the agent has written": ({ store }) => store.recordOwnChange(),
  };
  for (const [cause, apply] of Object.entries(causes))
    it(`does not outlast a lost invalidation once ${cause}`, async () => {
      const site = await new Site().keep();
      await site.change(false);
      assert.equal(await site.lookUp(), 1);
      apply(site);
      assert.equal(await site.lookUp(), 2);
    });

  const faults: Record<string, Partial<Site>> = {
    "has no leader": { isCurrent: false },
    "is another one": { tracker: "b" },
    "cannot renew": { renewalError: new KvorumError("not-found", "Unknown method") },
  };
  for (const [fault, changes] of Object.entries(faults))
    it(`is fetched again if the server ${fault}`, async () => {
      const site = Object.assign(await new Site().keep(), changes);
      site.clock.advanceTo(ANSWER_LEASE_MS);
      await site.lookUp();
      assert.deepEqual(site.calls, ["Answers.Renew", "fetch"]);
    });

  it("is not kept if its invalidation overtakes it", async () => {
    const site = await new Site().keep();
    await site.change();
    let open = () => {};
    site.gate = new Promise((resolve) => (open = resolve));
    const slow = site.lookUp();
    await site.change();
    open();
    assert.deepEqual([await slow, await site.lookUp()], [2, 3]);
  });

  it("is not served to another token, nor past the question's limit on staleness", async () => {
    const site = await new Site().keep();
    site.clock.advanceTo(200);
    await site.lookUp({ token: "other" });
    await site.lookUp({ maxStaleMs: 100 });
    assert.deepEqual(site.calls, ["fetch", "fetch"]);
  });
});

describe("overlapping DNS lookups", () => {
  const countFetches = async (rows: number): Promise<number> => {
    const site = Object.assign(new Site(), { rows });
    await Promise.all([1, 2, 3].map(() => site.lookUp()));
    return site.calls.filter((call) => call === "fetch").length;
  };

  it("share one fetch that starts after them", async () => {
    assert.equal(await countFetches(1), 2);
  });

  it("share the running fetch if its answer is large", async () => {
    assert.equal(await countFetches(MAX_SMALL_LOOKUP_ROWS + 1), 1);
  });

  it("repeat an unanswered fetch with backoff", async () => {
    const site = new Site();
    const startTimes: number[] = [];
    for (let now = 0; now < 6_000; now += 100) {
      site.clock.advanceTo(now);
      void site.lookUp({ fetch: () => new Promise(() => void startTimes.push(now)) });
    }
    assert.deepEqual(startTimes, [0, 900, 2_700]);
    site.clock.advanceTo(7_000);
    assert.equal(await site.lookUp(), 1);
  });
});
