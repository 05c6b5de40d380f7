import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import { setImmediate } from "node:timers/promises";
import { Balancer } from "../../../src/library/calls/balancer.ts";
import { callService } from "../../../src/library/calls/custom-call.ts";
import { fetchFromService } from "../../../src/library/calls/fetch.ts";
import { HedgeBudget } from "../../../src/library/calls/hedge-budget.ts";
import { HttpSender } from "../../../src/library/calls/http-sender.ts";
import { RetryBudget } from "../../../src/library/calls/retry-budget.ts";
import { ManualClock } from "../../support/manual-clock.ts";

const IDEMPOTENT = { idempotent: true };
const HEDGED = { idempotent: true, hedgeAfterMs: 2_000 };
const REFUSED = Object.assign(new Error("refused"), { syscall: "connect" });

/** Creates a service with one instance for each letter. */
function createService(letters: string, isRandom = false) {
  const clock = new ManualClock();
  const balancer = new Balancer<string>(clock, { isRandom });
  balancer.update([...letters].map((instance) => [instance, { instance, weight: 1 }]));
  const pick = () => balancer.pick()?.instance;
  return {
    clock,
    balancer,
    budget: new RetryBudget(clock),
    hedges: new HedgeBudget(),
    defaults: {},
    createNoInstanceError: () => new Error("no instance"),
    pick,
    listRotation: () => [...new Set(Array.from({ length: 20 }, pick))].sort().join(""),
  };
}

function createHttpService() {
  const service = createService("");
  const { clock } = service;
  const balancer = new Balancer<{ address: string; port: number }>(clock, { isRandom: false });
  balancer.update(
    ["a", "b"].map((address) => [address, { instance: { address, port: 0 }, weight: 1 }]),
  );
  const sender = new HttpSender("web", {});
  const fetch = (init: RequestInit) =>
    fetchFromService({ ...service, balancer }, sender, "/", init);
  return { clock, fetch };
}

/** Makes 30 calls that take 2.5 s, a minute apart. Returns the signals of all requests. */
async function callSlowService(t: TestContext, method: string) {
  const { clock, fetch } = createHttpService();
  const signals: RequestInit["signal"][] = [];
  t.mock.method(globalThis, "fetch", (_url: string, { signal }: RequestInit) => {
    signals.push(signal);
    return new Promise((resolve) => clock.after(2_500, () => resolve({ status: 200 })));
  });
  for (let calls = 1; calls <= 30; calls++) {
    const response = fetch({ method });
    clock.advanceTo(clock.now() + 2_500);
    await response;
    assert.ok(signals.length <= 1 + calls * 1.1, `${signals.length} requests for ${calls} calls`);
    clock.advanceTo(clock.now() + 60_000);
  }
  return signals;
}

const hang = () => new Promise<never>(() => undefined);

describe("a call of a service", () => {
  it("starts at a random instance", () => {
    const firstPicks = Array.from({ length: 200 }, () => createService("abcd", true).pick());
    assert.equal(new Set(firstPicks).size, 4);
  });

  it("skips a failed instance for 5 s, and for 10 s after the next failure", async () => {
    const service = createService("ab");
    const failOnA = (name: string) => (name === "a" ? assert.fail("broken") : name);
    for (const returnsAt of [5_000, 15_000]) {
      for (let calls = 0; calls < 3; calls++)
        assert.equal(await callService(service, failOnA, IDEMPOTENT), "b");
      service.clock.advanceTo(returnsAt - 1);
      assert.equal(service.listRotation(), "b");
      service.clock.advanceTo(returnsAt);
      assert.equal(service.listRotation(), "ab");
    }
  });

  it("sends one trial call after an ejection, and more once it has succeeded", async () => {
    const service = createService("ab");
    await assert.rejects(callService(service, () => assert.fail("broken"), {}));
    service.clock.advanceTo(5_000);
    const calls = Array.from({ length: 10 }, () => callService(service, (name) => name, {}));
    assert.equal((await Promise.all(calls)).filter((name) => name === "a").length, 1);
    assert.equal(service.listRotation(), "ab");
  });

  it("allows another trial call if the first has no result after 5 s", async () => {
    const service = createService("ab");
    await assert.rejects(callService(service, () => assert.fail("broken"), {}));
    service.clock.advanceTo(5_000);
    for (let calls = 0; calls < 3; calls++) void callService(service, hang, {});
    assert.equal(service.listRotation(), "b");
    service.clock.advanceTo(10_000);
    assert.equal(service.listRotation(), "ab");
  });

  it("ejects an instance after five consecutive 500s, and repeats none of them", async (t) => {
    const service = createHttpService();
    const statusesOfA = [500, 500, 500, 500, 404];
    const send = t.mock.method(globalThis, "fetch", async (url: string) => ({
      status: url === "http://a/" ? (statusesOfA.shift() ?? 500) : 200,
    }));
    let errors = 0;
    for (let calls = 0; calls < 40; calls++) {
      const { status } = await service.fetch({});
      if (status === 500) errors++;
    }
    assert.equal(errors, 4 + 5);
    assert.equal(send.mock.callCount(), 40);
  });

  it("ejects at most half of the instances if it fails everywhere", async (t) => {
    const service = createService("abcd");
    const attempt = t.mock.fn(() => assert.fail("broken"));
    await assert.rejects(callService(service, attempt, IDEMPOTENT), /broken/);
    assert.equal(attempt.mock.callCount(), 3);
    assert.equal(service.listRotation(), "cd");
  });

  it("does not count refused connections as attempts", async () => {
    const service = createService("abcdef");
    const attempt = (name: string) => (name === "f" ? name : Promise.reject(REFUSED));
    assert.equal(await callService(service, attempt, IDEMPOTENT), "f");
    assert.equal(service.listRotation(), "f");
  });

  it("is not retried unless it is idempotent and the error counts as a failure", async (t) => {
    for (const options of [{}, { ...IDEMPOTENT, isFailure: () => false }]) {
      const service = createService("ab");
      const attempt = t.mock.fn(() => assert.fail("broken"));
      await assert.rejects(callService(service, attempt, options), /broken/);
      assert.equal(attempt.mock.callCount(), 1);
    }
  });

  it("stops retrying when the budget is exhausted, until it has recovered", async () => {
    const service = createService("abcd");
    const error = new Error("overloaded");
    const countAttempts = async (calls: number) => {
      let count = 0;
      const attempt = () => {
        count++;
        throw error;
      };
      for (let call = 0; call < calls; call++)
        await assert.rejects(callService(service, attempt, IDEMPOTENT));
      return count;
    };
    assert.equal(await countAttempts(102), 102 + 100 + 20);
    service.clock.advanceTo(1_000);
    assert.equal(await countAttempts(1), 3);
  });

  for (const method of ["GET", "HEAD"])
    it(`hedges one slow ${method} in ten at a low rate, and aborts the loser`, async (t) => {
      const signals = await callSlowService(t, method);
      assert.deepEqual([signals.length, signals.filter((each) => each?.aborted).length], [33, 3]);
    });

  for (const method of ["PUT", "DELETE", "POST"])
    it(`sends a slow ${method} once`, async (t) => {
      assert.equal((await callSlowService(t, method)).length, 30);
    });

  for (const count of [1, 40])
    it(`replaces each hung attempt of a new resolver's ${count} concurrent calls at once`, async (t) => {
      const { clock, fetch } = createHttpService();
      t.mock.method(globalThis, "fetch", async (url: string) =>
        String(url).includes("//a") ? hang() : { status: 200 },
      );
      let finished = 0;
      for (let calls = 0; calls < count; calls++) void fetch({}).then(() => finished++);
      await setImmediate();
      clock.advanceTo(2_000);
      await setImmediate();
      assert.equal(finished, count);
    });

  it("hedges a tenth of the calls that become slow at the same time", async (t) => {
    const { clock, fetch } = createHttpService();
    const send = t.mock.method(globalThis, "fetch", hang);
    for (let calls = 0; calls < 40; calls++) void fetch({});
    clock.advanceTo(60_000);
    assert.equal(send.mock.callCount(), 44);
  });

  it("replaces two hung attempts after a slow call has used up the budget", async () => {
    const service = createService("abc");
    const respondSlowly = () =>
      new Promise((resolve) => service.clock.after(2_500, () => resolve(1)));
    const slow = callService(service, respondSlowly, HEDGED);
    service.clock.advanceTo(2_500);
    await slow;
    let attempts = 0;
    const result = callService(service, () => (++attempts < 3 ? hang() : "third"), HEDGED);
    service.clock.advanceTo(20_000);
    assert.equal(attempts, 3);
    assert.equal(await result, "third");
  });

  it("does not hedge an idempotent function unless the call asks for it", async (t) => {
    const service = createService("ab");
    const attempt = t.mock.fn(hang);
    for (let calls = 0; calls < 20; calls++) void callService(service, attempt, IDEMPOTENT);
    service.clock.advanceTo(60_000);
    assert.equal(attempt.mock.callCount(), 20);
  });

  it("hedges on request, and aborts and ejects only the hung instance", async () => {
    const service = createService("ab");
    const signals: AbortSignal[] = [];
    const attempt = (name: string, signal: AbortSignal) =>
      signals.push(signal) === 1 ? hang() : name;
    const result = callService(service, attempt, HEDGED);
    service.clock.advanceTo(1_999);
    assert.equal(signals.length, 1);
    service.clock.advanceTo(2_000);
    assert.equal(await result, "b");
    assert.deepEqual(
      signals.map(({ aborted }) => aborted),
      [true, false],
    );
    assert.equal(service.listRotation(), "b");
  });

  it("waits for a slow attempt if the hedged one fails", async () => {
    const service = createService("ab");
    const slow = new Promise((resolve) => service.clock.after(9_000, () => resolve("slow")));
    const result = callService(
      service,
      (name) => (name === "a" ? slow : Promise.reject(REFUSED)),
      HEDGED,
    );
    service.clock.advanceTo(2_000);
    await setImmediate();
    service.clock.advanceTo(9_000);
    assert.equal(await result, "slow");
  });

  for (const [name, rotation] of [
    ["TimeoutError", "b"],
    ["AbortError", "ab"],
  ])
    it(`rejects with its signal's ${name}, and is not hedged unless idempotent`, async (t) => {
      const service = createService("ab");
      const stop = new AbortController();
      const attempt = t.mock.fn(hang);
      const result = callService(service, attempt, { signal: stop.signal });
      service.clock.advanceTo(60_000);
      stop.abort(new DOMException("stopped", name));
      await assert.rejects(result, { name });
      assert.equal(attempt.mock.callCount(), 1);
      assert.equal(service.listRotation(), rotation);
    });
});
