import type { Api } from "../../test/support/api.ts";

const KEY = "/v1/kv/bench/lock";

/** Acquires a lock and resolves with a release function. */
type Lock = () => Promise<() => Promise<void>>;

/**
 * Runs workers that repeatedly acquire and release the lock. Returns the wait times in ascending
 * order.
 */
export async function measureLockWaits(
  workers: number,
  worker: () => Promise<Lock>,
  seconds: number,
): Promise<readonly number[]> {
  const until = performance.now() + seconds * 1000;
  const work = async (): Promise<readonly number[]> => {
    const lock = await worker();
    const waits: number[] = [];
    for (let began = performance.now(); began < until; began = performance.now()) {
      const release = await lock();
      waits.push(performance.now() - began);
      await release();
    }
    return waits;
  };
  return (await Promise.all(Array.from({ length: workers }, work))).flat().sort((a, b) => a - b);
}

/**
 * Creates a lock function backed by a new session. Like Consul's client, it tries to acquire, waits
 * for the key to change, and retries.
 */
export async function locker(api: Api): Promise<Lock> {
  const { ID: session } = (await api.json("PUT", "/v1/session/create", {
    body: '{"LockDelay": "0s", "TTL": "60s"}',
  })) as { readonly ID: string };
  return async () => {
    while ((await api.json("PUT", `${KEY}?acquire=${session}`, { body: session })) !== true)
      await waitForRelease(api);
    return async () => {
      await api.json("PUT", `${KEY}?release=${session}`, { body: session });
    };
  };
}

/** Waits until the lock is free. */
async function waitForRelease(api: Api): Promise<void> {
  for (let index = ""; ; ) {
    const { headers, body } = await api.request("GET", `${KEY}?wait=10s&index=${index}`, {
      timeoutMs: 20_000,
    });
    if (!body.includes('"Session"')) return;
    index = String(headers["x-consul-index"]);
  }
}
