import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { AnswerStore } from "../../../../src/agent/answers/index.ts";
import {
  CACHED_ANSWER_IDLE_MS,
  MAX_ANSWER_BYTES,
  MAX_CACHED_ANSWERS,
  REAUTHORIZATION_WAIT_MS,
} from "../../../../src/agent/answers/limits.ts";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import type { MethodName, MethodRequest, RpcBackend } from "../../../../src/model/index.ts";
import { ManualClock } from "../../../support/manual-clock.ts";

const READ = {
  datacenter: "",
  token: "",
  consistency: "default",
  maxStaleMs: undefined,
  minIndex: 0,
  maxWaitMs: 0,
  filter: "",
} as const;
const ANY: {
  readonly maxAgeMs: number | undefined;
  readonly staleIfErrorMs: number;
  readonly mustRevalidate: boolean;
} = {
  maxAgeMs: undefined,
  staleIfErrorMs: 0,
  mustRevalidate: false,
};
const ignore = (): void => undefined;
type RecordedCall = {
  readonly method: MethodName;
  readonly request: {
    readonly options?: { readonly minIndex: number; readonly consistency: string };
  };
};

/** A fake backend whose pending requests the test resolves one at a time. */
class ManualBackend {
  readonly asked: RecordedCall[] = [];
  readonly #open: { resolve(value: unknown): void; reject(error: Error): void }[] = [];
  cancelled = 0;

  get open(): number {
    return this.#open.length;
  }

  readonly call: RpcBackend["call"] = (method, request, onCancel) => {
    this.asked.push({ method, request: request as RecordedCall["request"] });
    // The test supplies a response of the right type.
    return new Promise((resolve, reject) => {
      const question = { resolve, reject };
      this.#open.push(question);
      onCancel?.(() => {
        this.cancelled++;
        this.#open.splice(this.#open.indexOf(question), 1);
      });
    }) as never;
  };

  async response(value: unknown): Promise<void> {
    this.#open.shift()?.resolve(value);
    await turn();
  }

  /** Answers the newest request, and leaves the blocking queries of other questions open. */
  async respondToLast(value: unknown): Promise<void> {
    this.#open.pop()?.resolve(value);
    await turn();
  }

  async fail(error = new KvorumError("no-leader", "No cluster leader")): Promise<void> {
    this.#open.shift()?.reject(error);
    await turn();
  }
}

function turn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

function createFixture(tokenTtlMs?: number) {
  const clock = new ManualClock();
  const backend = new ManualBackend();
  const store = new AnswerStore({
    clock,
    isServer: false,
    isOutage: () => false,
    servers: undefined,
  });
  const cache = store.openCachedReads({
    backend,
    acl:
      tokenTtlMs === undefined
        ? undefined
        : { getDefaultToken: () => "t", tokenTtlMs, isWatched: () => false },
    getOutageMs: () => 0,
    random: { int: () => 0, bytes: (count) => new Uint8Array(count) },
  });
  const services = (
    options: Partial<MethodRequest<"Catalog.Services">["options"]> = {},
    freshness = ANY,
  ) =>
    cache.get(
      "Catalog.Services",
      { nodeMeta: {}, options: { ...READ, ...options } },
      freshness,
      ignore,
    );
  const datacenters = (freshness = ANY) => cache.get("Catalog.Datacenters", {}, freshness, ignore);
  return { clock, backend, cache, services, datacenters };
}

const tagsAt = (index: number) => ({
  value: { web: [String(index)] },
  meta: { index, lastContactMs: 0, knownLeader: true },
});

describe("a read with ?cached", () => {
  it("coalesces concurrent reads, then refreshes with a stale blocking query", async () => {
    const { backend, clock, services } = createFixture();
    const both = [services(), services()];
    await backend.response(tagsAt(5));

    assert.deepEqual(
      (await Promise.all(both)).map(({ hit, ageMs, response }) => [
        hit,
        ageMs,
        response.meta.index,
      ]),
      [
        [false, 0, 5],
        [false, 0, 5],
      ],
    );
    clock.advanceTo(1);
    assert.deepEqual(
      backend.asked.map(({ request }) => [request.options?.minIndex, request.options?.consistency]),
      [
        [0, "stale"],
        [5, "stale"],
      ],
    );
    await backend.response(tagsAt(9));
    const { hit, response } = await services();
    assert.deepEqual([hit, response.meta.index], [true, 9]);
  });

  it("answers waiting and returning clients when a restore lowers the index", async () => {
    const { backend, clock, services } = createFixture();
    await Promise.all([services(), backend.response(tagsAt(9))]);
    clock.advanceTo(1);
    const answers: number[] = [];
    const watch = (minIndex: number) =>
      void services({ minIndex }).then(({ response }) => answers.push(response.meta.index));
    watch(9);
    await backend.response(tagsAt(5));
    watch(9);
    watch(5);
    await turn();
    assert.deepEqual(answers, [5, 5]);
  });

  it("blocks a client that already has the latest index until the index changes or the wait time expires", async () => {
    const { backend, clock, services } = createFixture();
    const first = services();
    await backend.response(tagsAt(5));
    await first;
    clock.advanceTo(1);

    const late = services({ minIndex: 5, maxWaitMs: 1_000 });
    clock.advanceTo(1_001);
    assert.equal((await late).response.meta.index, 5);
    const waiting = services({ minIndex: 5, maxWaitMs: 1_000 });
    await backend.response(tagsAt(6));
    assert.deepEqual([(await waiting).response.meta.index, (await waiting).hit], [6, false]);
  });

  it("serves the cached response with its age while the servers are unavailable", async () => {
    const { backend, clock, services } = createFixture();
    const first = services();
    await backend.response(tagsAt(5));
    await first;
    clock.advanceTo(1);
    await backend.fail();
    clock.advanceTo(101);

    const { hit, ageMs } = await services();
    assert.deepEqual([hit, ageMs], [true, 100]);
    clock.advanceTo(60_000);
    await turn();
    await backend.response(tagsAt(6));
    assert.equal((await services()).ageMs, 0);
  });

  it("returns the backend's error when nothing is cached and retries on the next read", async () => {
    const { backend, services } = createFixture();
    const failing = assert.rejects(services(), { code: "no-leader" });
    await backend.fail();
    await failing;

    const again = services();
    await backend.response(tagsAt(2));
    assert.equal((await again).response.meta.index, 2);
  });

  it("applies max-age and must-revalidate to entries without background refresh", async () => {
    const { backend, clock, datacenters } = createFixture();
    const first = datacenters();
    await backend.response(["dc1"]);
    assert.equal((await first).hit, false);
    clock.advanceTo(2_500);

    assert.deepEqual(await datacenters(), { response: ["dc1"], hit: true, ageMs: 2_500 });
    assert.equal((await datacenters({ ...ANY, maxAgeMs: 3_000 })).hit, true);
    const tooOld = datacenters({ ...ANY, maxAgeMs: 2_000 });
    await backend.response(["dc1", "dc2"]);
    assert.deepEqual(await tooOld, { response: ["dc1", "dc2"], hit: false, ageMs: 0 });
    const revalidated = assert.rejects(datacenters({ ...ANY, mustRevalidate: true }), {
      code: "no-leader",
    });
    await backend.fail();
    await revalidated;
    const staleIfError = datacenters({
      mustRevalidate: true,
      maxAgeMs: undefined,
      staleIfErrorMs: 10_000,
    });
    await backend.fail();
    assert.equal((await staleIfError).hit, true);
  });

  it("evicts entries after three idle days or when the entry limit is reached", async () => {
    const { backend, cache, clock, services } = createFixture();
    const first = services();
    await backend.response(tagsAt(5));
    await first;
    clock.advanceTo(CACHED_ANSWER_IDLE_MS + 20 * 60_000);
    assert.deepEqual([backend.open, backend.cancelled], [0, 1]);

    for (let at = 0; at < MAX_CACHED_ANSWERS + 3; at++)
      await Promise.all([services({ filter: `f${at}` }), backend.respondToLast(tagsAt(5))]);
    assert.equal(backend.open, MAX_CACHED_ANSWERS);
    cache[Symbol.dispose]();
    assert.equal(backend.open, 0);
  });

  it("fails a waiting caller, and forgets the answer, when the servers refuse the token", async () => {
    const { backend, services } = createFixture();
    await Promise.all([services(), backend.response(tagsAt(5))]);
    const waiting = assert.rejects(services({ minIndex: 5 }), /ACL not found/);
    await backend.fail(new KvorumError("permission-denied", "ACL not found"));
    await waiting;
    await Promise.all([assert.rejects(services(), { code: "no-leader" }), backend.fail()]);
  });
});

describe("the limits of ?cached", () => {
  it("evicts the least recently used entry when responses exceed the byte limit", async () => {
    const { backend, services } = createFixture();
    const large = { ...tagsAt(5), value: { web: ["x".repeat(MAX_ANSWER_BYTES.cached * 0.4)] } };
    for (const filter of ["a", "b", "c"])
      await Promise.all([services({ filter }), backend.respondToLast(large)]);
    assert.equal(backend.open, 2);
    assert.equal((await services({ filter: "c" })).hit, true);
  });

  it("serves a new request when the cache is full and every entry has a pending read", async () => {
    const { backend, services } = createFixture();
    const reads = Array.from({ length: MAX_CACHED_ANSWERS + 1 }, (_, index) =>
      services({ filter: String(index) }),
    );
    assert.equal(backend.asked.length, reads.length);
    await Promise.all([...reads, ...reads.map(() => backend.response(tagsAt(5)))]);
  });

  it("serves the cached response when the servers are unavailable to revalidate the token", async () => {
    const { backend, clock, services } = createFixture(30_000);
    await Promise.all([services(), backend.response(tagsAt(5))]);
    clock.advanceTo(30_000);
    await Promise.all([services().then(({ hit }) => assert.ok(hit)), backend.fail()]);
    clock.advanceTo(60_000);
    const unanswered = services();
    clock.advanceTo(60_000 + REAUTHORIZATION_WAIT_MS);
    assert.deepEqual((await unanswered).response, tagsAt(5));
  });
});
