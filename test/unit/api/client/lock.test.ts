import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { setImmediate as nextTick } from "node:timers/promises";
import { acquireLock, type Client, TransportError } from "../../../../src/api/client/index.ts";
import { type Agent, startAgent } from "../../../../src/index.ts";
import { waitForAbort } from "../../../../src/lib/util/async/abort.ts";
import { ManualClock } from "../../../support/manual-clock.ts";
import { until } from "../../../support/until.ts";

type Fault = "refused" | "silent" | 429 | 500;

/** A route to a real agent, on which faults and blocking queries take virtual time. */
class FaultyRoute {
  readonly clock = new ManualClock();
  readonly transport = this;
  fault: Fault | undefined;
  readonly #client: Client;
  #pending = 0;

  constructor(client: Client) {
    this.#client = client;
  }

  readonly call: Client["call"] = async (method, path, { query = {}, signal, ...rest } = {}) => {
    assert(signal);
    const { wait, index: _, ...immediate } = query;
    if (typeof wait === "string") {
      const elapsed = new Promise<void>((done) =>
        this.clock.after(Number.parseInt(wait, 10), done),
      );
      await Promise.race([elapsed, waitForAbort(signal)]);
    }
    if (this.fault === "silent") await waitForAbort(signal);
    if (signal.aborted || this.fault === "refused") throw new TransportError("down", { cause: 0 });
    if (typeof this.fault === "number")
      return { status: this.fault, headers: {}, body: Buffer.of() };
    this.#pending += 1;
    return this.#client
      .call(method, path, { ...rest, query: immediate })
      .finally(() => this.#pending--);
  };

  async run(ms: number, fault?: Fault): Promise<void> {
    this.fault = fault;
    for (const end = this.clock.now() + ms; ; this.clock.advanceTo(this.clock.now() + 100)) {
      do await nextTick();
      while (this.#pending > 0);
      if (this.clock.now() >= end) return;
    }
  }
}

describe("a lock", () => {
  let agent: Agent;
  let client: ReturnType<Agent["client"]>;
  let keys = 0;
  before(async () => {
    agent = await startAgent();
    client = agent.client();
  });
  after(() => agent[Symbol.asyncDispose]());

  async function hold(options: Partial<Parameters<typeof acquireLock>[1]>) {
    const route = new FaultyRoute(client);
    const lock = await acquireLock(route, { key: `${++keys}`, name: "", limit: 1, ...options });
    // The last confirmation is oldest just before a blocking read returns.
    await route.run(3_900);
    return { route, lock };
  }

  for (const limit of [1, 2])
    for (const fault of ["refused", "silent", 429, 500] as const) {
      it(`with limit ${limit} survives a short outage (${fault})`, async () => {
        const { route, lock } = await hold({ limit });
        await route.run(fault === "silent" ? 5_000 : 8_000, fault);
        await route.run(15_000);
        assert.equal(lock.lost.aborted, false);
      });

      it(`with limit ${limit} is lost in time, then released with retries (${fault})`, async () => {
        const { route, lock } = await hold({ limit, stopMs: 5_000 });
        const lockDelayMs =
          Number((await client.sessions.get(lock.session)).value?.LockDelay) / 1e6;
        await route.run(lockDelayMs - 5_000 - route.clock.now(), fault);
        assert.equal(lock.lost.aborted, true);
        const released = lock.release();
        await route.run(3_000, fault);
        await route.run(12_000);
        assert.deepEqual(await released, { isDeleted: true });
        assert.equal((await client.sessions.get(lock.session)).value, undefined);
      });
    }

  for (const retries of [0, 3, 30])
    it(`is given up after ${retries} retries, if the caller sets that limit`, async () => {
      const { route, lock } = await hold({ retries });
      await route.run(retries * 1_000, 500);
      assert.equal(lock.lost.aborted, false);
      await route.run(1_000, 500);
      assert.equal(lock.lost.aborted, true);
    });

  it("does not count a rate limit against the caller's retries", async () => {
    const { route, lock } = await hold({ retries: 1 });
    await route.run(5_000, 429);
    assert.equal(lock.lost.aborted, false);
  });

  it("is not reported as lost after its release", async () => {
    const { route, lock } = await hold({});
    const released = lock.release();
    await route.run(30_000);
    await released;
    assert.equal(lock.lost.aborted, false);
  });

  for (const limit of [1, 2]) {
    it(`with limit ${limit} can be tried once, which leaves nothing behind`, async () => {
      const key = `tried-${limit}`;
      await using _other = limit === 2 ? await client.lock(key, { limit }) : undefined;
      await using holder = await client.tryLock(key, { limit });
      assert.ok(holder);
      const readState = async () => [
        (await client.kv.list(key)).value,
        (await client.sessions.list()).value.filter(({ Name }) => Name.endsWith(key)),
      ];
      const before = await readState();
      assert.equal(await client.tryLock(key, { limit }), undefined);
      assert.deepEqual(await readState(), before);
      // The lock delay starts.
      await client.sessions.destroy(holder.session);
      assert.equal(await client.tryLock(key, { limit }), undefined);
    });

    it(`with limit ${limit} has a rising fencing token after deletions and restores [slow]`, async () => {
      await using first = await startAgent();
      await using rebuilt = await startAgent();
      const { body } = await first.client().ask("GET", "/v1/snapshot");
      let last = 0;
      for (const [round, cluster] of [first, rebuilt, rebuilt].entries()) {
        using own = cluster.client();
        if (round > 0) await own.ask("PUT", "/v1/snapshot", { body });
        for (let holders = 0; holders < 3; holders++) {
          assert.deepEqual((await own.kv.list("fenced")).value, []);
          await using lock = await own.lock("fenced", { limit });
          assert.ok(lock.fencingToken > last, `${lock.fencingToken} follows ${last}`);
          last = lock.fencingToken;
        }
      }
    });
  }

  it("reads its fencing token from the key if the agent reports no index of a write", async () => {
    const call: Client["call"] = async (method, ...rest) => ({
      ...(await client.call(method, ...rest)),
      ...(method === "PUT" && { headers: {} }),
    });
    const environment = { clock: new ManualClock(), transport: { call } };
    await using lock = await acquireLock(environment, { key: "plain", name: "", limit: 1 });
    assert.equal(lock.fencingToken, (await client.kv.get("plain")).value?.modifyIndex);
  });

  it("keeps the semaphore slot of an ended session until its holder releases it", async () => {
    const { lock: ended } = await hold({ key: "slots", limit: 2 });
    await client.sessions.destroy(ended.session);
    await (await hold({ key: "slots", limit: 2 })).lock.release();
    await hold({ key: "slots", limit: 2 });
    const route = new FaultyRoute(client);
    const third = acquireLock(route, { key: "slots", name: "", limit: 2 });
    assert.equal(await Promise.race([third, route.run(4_000)]), undefined);
    await ended.release();
    await route.run(4_000);
    assert.equal((await third).lost.aborted, false);
  });

  it("is lost if the semaphore no longer lists its session, although that still exists", async () => {
    const { route, lock } = await hold({ key: "unlisted", limit: 2 });
    await client.kv.delete("unlisted/.lock");
    await route.run(4_000);
    assert.equal(lock.lost.aborted, true);
  });

  it("takes the semaphore slot of an ended session after its lock delay", async () => {
    await hold({ key: "delayed", limit: 2 });
    // Shorten the lock delay to 1 ms.
    const { lock } = await hold({ key: "delayed", limit: 2, stopMs: -14_999 });
    await client.sessions.destroy(lock.session);
    await using _successor = await client.lock("delayed", { limit: 2 });
    const readKey = () => client.kv.get(`delayed/${lock.session}`);
    await until("its key is removed", async () => (await readKey()).value === undefined);
  });
});
