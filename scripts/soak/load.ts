// The applications of the soak test. Their data has a bounded size, but their names keep changing.
import assert from "node:assert/strict";
import { randomBytes, randomUUID } from "node:crypto";
import type { Client, KvPair, Lock } from "../../src/client.ts";
import { sleep, until } from "../../test/support/until.ts";
import { SETTLE_TIMEOUT_MS } from "./site.ts";

const KEYS_PER_WRITER = 200;
const INSTANCES_PER_AGENT = 10;
/** At the default rate, values of this size fill the servers' history in a quarter of an hour. */
const VALUE_BYTES = 4096;
const LOCK_HOLD_MS = 200;
const STEP_TIMEOUT_MS = 30_000;

/** A repeated operation. An `AssertionError` is a broken guarantee; other errors are outages. */
export interface Load {
  readonly name: string;
  readonly intervalMs: number;
  step(): Promise<void>;
  /** Checks the final state. The caller repeats it while the cluster settles. */
  verify(): Promise<void>;
  /** Does what a new token requires, apart from reading its file, before the old one is revoked. */
  switchToken?(): Promise<void>;
}

/** Returns the loads of one client agent. `rate` is its number of key updates per second. */
export async function createLoads(
  client: Client,
  { node, rate }: { readonly node: string; readonly rate: number },
  holders: Set<Lock>,
): Promise<Load[]> {
  const intervalMs = 1000 / rate;
  return [
    updateKeys(client, `keys/${node}/`, intervalMs),
    contendForLock(client, holders, intervalMs * 20),
    await watchKeys(client, intervalMs * 10),
    replaceInstances(client, node, intervalMs * 20),
  ];
}

/** Reads each key before it overwrites it, so that a later write cannot hide a lost one. */
function updateKeys(client: Client, prefix: string, intervalMs: number): Load {
  const acknowledged = new Map<string, bigint>();
  let sequence = 0;
  const read = async (key: string): Promise<KvPair | undefined> => {
    const { value } = await client.kv.get(key, { consistent: true, timeoutMs: STEP_TIMEOUT_MS });
    const [found, expected] = [value?.value.readBigUInt64BE() ?? 0n, acknowledged.get(key) ?? 0n];
    // A later write may have been applied without an acknowledgement.
    assert(found >= expected, `${key} has lost write ${expected}, and has write ${found}`);
    return value;
  };
  return {
    name: "keys",
    intervalMs,
    async step() {
      const key = `${prefix}${++sequence % KEYS_PER_WRITER}`;
      const cas = (await read(key))?.modifyIndex ?? 0;
      const value = randomBytes(VALUE_BYTES);
      value.writeBigUInt64BE(BigInt(sequence));
      if (!(await client.kv.put(key, value, { cas }, { timeoutMs: STEP_TIMEOUT_MS })))
        throw new Error(`A delayed write has changed ${key}`);
      acknowledged.set(key, BigInt(sequence));
    },
    async verify() {
      for (const key of acknowledged.keys()) await read(key);
    },
  };
}

function contendForLock(client: Client, holders: Set<Lock>, intervalMs: number): Load {
  return {
    name: "locks",
    intervalMs,
    async step() {
      const signal = AbortSignal.timeout(STEP_TIMEOUT_MS);
      await using lock = await client.lock("lock", { name: "soak", signal });
      const valid = [...holders, lock].filter(({ lost }) => !lost.aborted);
      assert(valid.length <= 1, "Two sessions hold the lock");
      holders.add(lock);
      await sleep(LOCK_HOLD_MS);
      holders.delete(lock);
    },
    async verify() {
      const { value } = await client.sessions.list();
      assert(!value.some(({ Name }) => Name === "soak"), "A lock's session has not ended");
    },
  };
}

/** Keeps one mirror for the whole run, and opens a new watch on a new, expiring key in each step. */
async function watchKeys(client: Client, intervalMs: number): Promise<Load> {
  const mirror = await client.mirror("keys/");
  const listVersions = (pairs: readonly KvPair[]): string[] =>
    pairs.map(({ key, modifyIndex }) => `${key}@${modifyIndex}`);
  return {
    name: "watches",
    intervalMs,
    async step() {
      const key = `expiring/${randomUUID()}`;
      const signal = AbortSignal.timeout(STEP_TIMEOUT_MS);
      for await (const pair of client.watchKey(key, { signal })) {
        if (pair !== undefined) return;
        await client.transaction([{ verb: "set", key, value: "", expiresAfter: "30s" }], {
          signal,
        });
      }
      throw new Error("A watch has timed out");
    },
    async verify() {
      const stored = await client.kv.list("keys/", { consistent: true });
      assert.deepEqual(listVersions(mirror.list()), listVersions(stored.value));
      assert.deepEqual((await client.kv.keys("expiring/", "")).value, []);
    },
  };
}

function replaceInstances(client: Client, node: string, intervalMs: number): Load {
  const options = { timeoutMs: STEP_TIMEOUT_MS };
  const Name = `web-${node}`;
  const registered: string[] = [];
  let sequence = 0;
  let hasNewToken = false;
  const register = (ID: string): Promise<unknown> => {
    const Checks = [{ TTL: "24h", Status: "passing" }] as const;
    return client.agent.registerService({ Name, ID, Port: 80, Checks }, options);
  };
  return {
    name: "registrations",
    intervalMs,
    async step() {
      if (hasNewToken) {
        for (const id of registered) await register(id);
        hasNewToken = false;
      }
      // After a failure, the next step repeats the request with the same ID.
      const ID = `web-${sequence}`;
      await register(ID);
      registered.push(ID);
      sequence++;
      for (const id of registered.slice(0, -INSTANCES_PER_AGENT)) {
        await client.agent.deregisterService(id, options);
        registered.shift();
      }
    },
    async verify() {
      const { value } = await client.health.service(Name, { passing: true });
      assert.deepEqual(value.map(({ Service }) => Service.ID).sort(), registered.toSorted());
    },
    async switchToken() {
      // The next step registers the instances again, so that this cannot race with a removal.
      hasNewToken = true;
      const timeoutMs = intervalMs + SETTLE_TIMEOUT_MS;
      await until(`${Name} is registered with the new token`, () => !hasNewToken, timeoutMs);
    },
  };
}
