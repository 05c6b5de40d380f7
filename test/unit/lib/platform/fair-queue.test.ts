import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { FLOW_LEVELS, type FlowLevel } from "../../../../src/lib/platform/flow/levels.ts";
import { FairQueue, type Permit, SMALL_REQUEST_BYTES } from "../../../../src/lib/platform/index.ts";
import { CancelledError, KvorumError } from "../../../../src/lib/util/errors.ts";
import { ManualClock } from "../../../support/manual-clock.ts";
import { createSeededRandom } from "../../../support/numbers.ts";

const TIMEOUT_MS = 100;

interface Request {
  readonly caller: string;
  readonly kind: string;
  readonly cost: number;
  readonly since: number;
  state: "waiting" | "running" | "done" | "refused" | "canceled" | "out of turn";
  permit?: Permit;
  cancel?: () => void;
}

/** A queue with small limits, and the states of its requests as their callers see them. */
class Harness {
  readonly clock = new ManualClock();
  readonly queue: FairQueue;
  readonly requests: Request[] = [];
  readonly started: Request[] = [];

  constructor(limits: Pick<FlowLevel, "capacity" | "maxWaiting"> & Partial<FlowLevel>) {
    const { computed } = FLOW_LEVELS;
    Object.assign(FLOW_LEVELS, { computed: { unit: "requests", ...limits } });
    this.queue = new FairQueue("computed", this.clock);
    Object.assign(FLOW_LEVELS, { computed });
  }

  add(caller: string, kind = "", cost = 1): Request {
    const request: Request = { caller, kind, cost, since: this.clock.now(), state: "waiting" };
    this.requests.push(request);
    const onCancel = (cancel: () => void) => void Object.assign(request, { cancel });
    Promise.resolve(this.queue.acquire({ caller, kind, bytes: cost, onCancel })).then(
      (permit) => {
        request.permit = permit;
        request.state = permit.isOutOfTurn ? "out of turn" : "running";
        this.started.push(request);
      },
      (error: unknown) => {
        if (error instanceof CancelledError) request.state = "canceled";
        else if (error instanceof KvorumError && error.code === "too-many-requests")
          request.state = "refused";
      },
    );
    return request;
  }

  async release(request: Request | undefined): Promise<void> {
    request?.permit?.[Symbol.dispose]();
    if (request?.state === "running") request.state = "done";
  }

  list(state: Request["state"]): Request[] {
    return this.requests.filter((request) => request.state === state);
  }

  async drain(): Promise<void> {
    await Promise.resolve();
    while (this.list("running").length > 0) await this.release(this.list("running")[0]);
  }
}

function sumCosts(requests: readonly Request[], caller?: string): number {
  const own = requests.filter((request) => caller === undefined || request.caller === caller);
  return own.reduce((sum, { cost }) => sum + cost, 0);
}

/** Applies random arrivals, releases, cancellations and delays, and checks every state. */
async function checkSeed(seed: number, outcomes: Set<string>): Promise<void> {
  const random = createSeededRandom(seed);
  const pick = <T>(items: readonly T[]): T | undefined => items[random(items.length || 1)];
  const unit = seed % 2 === 0 ? "bytes" : "requests";
  const [minCost, sizes] = unit === "bytes" ? [SMALL_REQUEST_BYTES, 3] : [1, 1];
  const [capacity, maxWaiting] = [(1 + random(12)) * minCost, (4 + random(16)) * minCost];
  const world = new Harness({ unit, capacity, maxWaiting, timeoutMs: TIMEOUT_MS, error: "busy" });
  /** For each caller that waits and runs nothing, the callers that have started since. */
  const overtakers = new Map<string, Set<string>>();
  for (let step = 0; step < 200; step++) {
    const queued = world.list("waiting");
    const action = random(10);
    if (action < 5) {
      const caller = "aaaabbcd".charAt(random(8));
      queued.push(world.add(caller, String(random(3)), (1 + random(sizes)) * minCost));
    } else if (action < 8) await world.release(pick(world.list("running")));
    else if (action < 9) {
      // A late cancellation and a second release must have no effect.
      pick(world.requests.slice(-20))?.cancel?.();
      await world.release(pick(world.list("done")));
    } else world.clock.advanceTo(world.clock.now() + random(TIMEOUT_MS));
    await Promise.resolve();

    const [running, waiting] = [world.list("running"), world.list("waiting")];
    const isLate = ({ since }: Request): boolean => world.clock.now() - since >= TIMEOUT_MS;
    assert.deepEqual(world.queue.load, { running: sumCosts(running), waiting: sumCosts(waiting) });
    assert.ok(sumCosts(running) < capacity + sizes * minCost, "too much is running");
    assert.ok(sumCosts(waiting) <= maxWaiting, "too much is waiting");
    assert.ok(!waiting.some(isLate), "a request outlived its timeout");
    for (const { caller } of queued.filter((each) => each.state === "refused" && !isLate(each))) {
      assert.ok(sumCosts(queued) > maxWaiting, "refused although there was room");
      const longest = Math.max(...waiting.map((other) => sumCosts(waiting, other.caller)));
      assert.ok(sumCosts(queued, caller) >= longest, "refused a shorter flow");
    }
    for (const request of world.started.splice(0)) {
      const { caller, kind } = request;
      const older = waiting.filter((other) => queued.indexOf(other) < queued.indexOf(request));
      assert.ok(!older.some((other) => other.caller === caller && other.kind === kind), "not FIFO");
      assert.ok(
        sumCosts(running, caller) < (2 * capacity) / 3 + sizes * minCost,
        "above its share",
      );
      overtakers.delete(caller);
      for (const callers of overtakers.values()) {
        assert.ok(!callers.has(caller), "a caller had two turns while another had none");
        callers.add(caller);
      }
    }
    for (const caller of "abcd") {
      const isStarved = sumCosts(waiting, caller) > 0 && sumCosts(running, caller) === 0;
      assert.ok(
        !isStarved || sumCosts(running) >= capacity,
        "a caller waits although there is room",
      );
      if (isStarved) overtakers.set(caller, overtakers.get(caller) ?? new Set());
      else overtakers.delete(caller);
    }
  }
  await world.drain();
  assert.deepEqual(world.list("waiting"), []);
  assert.deepEqual(world.queue.load, { running: 0, waiting: 0 });
  for (const { state } of world.requests) outcomes.add(state);
}

describe("FairQueue", () => {
  it("stays bounded and fair, and loses no permit, under random operations", async () => {
    const outcomes = new Set<string>();
    for (let seed = 1; seed <= 30; seed++)
      await assert.doesNotReject(checkSeed(seed, outcomes), `seed ${seed}`);
    assert.deepEqual([...outcomes].sort(), ["canceled", "done", "refused"]);
  });

  it("leaves room for other kinds and callers while one kind hangs", async () => {
    const world = new Harness({ capacity: 16, maxWaiting: 100 });
    for (let at = 0; at < 50; at++) world.add("a", "hung");
    const others = [world.add("a", "lease"), world.add("b", "hung")];
    await Promise.resolve();
    assert.deepEqual(world.list("running"), [...world.requests.slice(0, 8), ...others]);
  });

  it("lets the kinds of a caller take turns", async () => {
    const world = new Harness({ capacity: 1, maxWaiting: 100 });
    for (const kind of "xxxxyy") world.add("a", kind);
    await world.drain();
    assert.equal(world.started.map(({ kind }) => kind).join(""), "xxyxyx");
  });

  it("runs excess and late requests out of turn at a level without an error", async () => {
    const world = new Harness({ capacity: 1, maxWaiting: 1, timeoutMs: TIMEOUT_MS });
    const [, ...others] = [world.add("a"), world.add("a"), world.add("a")];
    world.clock.advanceTo(TIMEOUT_MS);
    await Promise.resolve();
    assert.deepEqual(world.list("out of turn"), others);
    await world.release(others[0]);
    assert.deepEqual(world.queue.load, { running: 1, waiting: 0 });
  });

  it("counts a write without a body toward a bound in bytes", async () => {
    const maxWaiting = SMALL_REQUEST_BYTES;
    const world = new Harness({ unit: "bytes", capacity: 1, maxWaiting, error: "busy" });
    const writes = [1, 2, 3].map(() => world.add("a", "", 0));
    await world.drain();
    assert.deepEqual(
      writes.map(({ state }) => state),
      ["done", "done", "refused"],
    );
  });

  it("frees the permit of work that fails", async () => {
    const { queue } = new Harness({ capacity: 1, maxWaiting: 1 });
    await assert.rejects(
      queue.run({ caller: "" }, () => assert.fail("broken")),
      /broken/,
    );
    assert.equal(queue.load.running, 0);
  });
});
