import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { ReadCache } from "../../../../src/agent/discovery/index.ts";
import {
  CACHE_ENTRIES_MAX,
  CACHE_MAX_BYTES,
  CACHE_REAUTHORIZE_WAIT_MS,
  CACHE_TTL_MS,
} from "../../../../src/agent/discovery/limits.ts";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import type { MethodName, MethodRequest, RpcBackend } from "../../../../src/model/index.ts";
import { ManualClock } from "../../../support/manual-clock.ts";
import { TestLog } from "../../api/consul/scripted-backend.ts";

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

  async fail(): Promise<void> {
    this.#open.shift()?.reject(new KvorumError("no-leader", "No cluster leader"));
    await turn();
  }
}

function turn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

function createFixture(acl?: { readonly defaultToken: () => string; readonly tokenTtlMs: number }) {
  const clock = new ManualClock();
  const backend = new ManualBackend();
  const cache = new ReadCache({
    backend,
    acl,
    clock,
    random: { int: () => 0, bytes: (count) => new Uint8Array(count) },
    logger: new TestLog().logger,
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

describe("ReadCache", () => {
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
    clock.advanceTo(CACHE_TTL_MS + 20 * 60_000);
    assert.deepEqual([cache.size, backend.cancelled], [0, 1]);

    for (let at = 0; at < CACHE_ENTRIES_MAX + 3; at++) {
      const asking = services({ filter: `f${at}` });
      await backend.response(tagsAt(5));
      await asking.catch(ignore);
    }
    assert.ok(cache.size <= CACHE_ENTRIES_MAX);
    cache[Symbol.dispose]();
    assert.equal(cache.size, 0);
  });
});

describe("ReadCache limits", () => {
  it("evicts the least recently used entry when responses exceed the byte limit", async () => {
    const { backend, cache, services } = createFixture();
    const large = { ...tagsAt(5), value: { web: ["x".repeat(CACHE_MAX_BYTES / 5)] } };
    for (const filter of ["a", "b", "c"])
      await Promise.all([services({ filter }), backend.response(large)]);
    assert.equal(cache.size, 2);
    assert.equal((await services({ filter: "c" })).hit, true);
  });

  it("serves a new request when the cache is full and every entry has a pending read", async () => {
    const { backend, services } = createFixture();
    const reads = Array.from({ length: CACHE_ENTRIES_MAX + 1 }, (_, index) =>
      services({ filter: String(index) }),
    );
    assert.equal(backend.asked.length, reads.length);
    await Promise.all([...reads, ...reads.map(() => backend.response(tagsAt(5)))]);
  });

  it("serves the cached response when the servers are unavailable to revalidate the token", async () => {
    const { backend, clock, services } = createFixture({
      defaultToken: () => "t",
      tokenTtlMs: 30_000,
    });
    await Promise.all([services(), backend.response(tagsAt(5))]);
    clock.advanceTo(30_000);
    await Promise.all([services().then(({ hit }) => assert.ok(hit)), backend.fail()]);
    clock.advanceTo(60_000);
    const unanswered = services();
    clock.advanceTo(60_000 + CACHE_REAUTHORIZE_WAIT_MS);
    assert.deepEqual((await unanswered).response, tagsAt(5));
  });
});
