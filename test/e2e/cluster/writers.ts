import assert from "node:assert/strict";
import type { Api } from "../../support/api.ts";
import type { Cluster } from "../../support/cluster.ts";
import type { ServerProcess } from "../../support/server-process.ts";
import { sleep, until } from "../../support/until.ts";

interface Client {
  readonly counterKey: string;
  /**
   * The last value that was acknowledged and the last value that was sent. The stored counter must
   * be between these two values.
   */
  acked: number;
  sent: number;
}

/**
 * Clients that write continuously during fault injection and record which writes were acknowledged.
 * Each client writes unique keys and its own counter, rotating through the running servers.
 */
export class Writers implements AsyncDisposable {
  readonly acked = new Map<string, string>();
  /** Writes with an unknown outcome. */
  readonly unsure = new Map<string, string>();
  readonly #clients: readonly Client[];
  readonly #cluster: Cluster;
  readonly #pauseMs: number;
  #running = true;
  readonly #done: Promise<void>;

  /** `pauseMs` is the delay between a client's writes. */
  constructor(cluster: Cluster, count: number, pauseMs = 0) {
    this.#pauseMs = pauseMs;
    this.#cluster = cluster;
    this.#clients = Array.from({ length: count }, (_, at) => ({
      counterKey: `counter/${at}`,
      acked: 0,
      sent: 0,
    }));
    this.#done = Promise.all(this.#clients.map((client, at) => this.#write(client, at))).then(
      () => undefined,
    );
  }

  async #write(client: Client, at: number): Promise<void> {
    for (let n = 1; this.#running; n++) {
      const server = this.#cluster.servers[(at + n) % this.#cluster.servers.length];
      if (server === undefined || !server.running) {
        await sleep(5);
        continue;
      }
      const key = `once/${at}/${n}`;
      const value = `${at}.${n} ${"x".repeat(n % 300)}`;
      client.sent = n;
      this.unsure.set(key, value);
      if (await tryWrite(server.api, key, value)) {
        this.unsure.delete(key);
        this.acked.set(key, value);
        if (await tryWrite(server.api, client.counterKey, String(n))) client.acked = n;
      } else await sleep(10);
      if (this.#pauseMs > 0) await sleep(this.#pauseMs);
    }
  }

  /** Resolves once `count` more writes have been acknowledged. */
  async progress(count: number, timeoutMs = 90_000): Promise<void> {
    const goal = this.acked.size + count;
    await until(`${count} more writes`, () => this.acked.size >= goal, timeoutMs, 20);
  }

  async stop(): Promise<void> {
    this.#running = false;
    await this.#done;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  /**
   * Asserts that every acknowledged write is present, no unexpected key exists, no counter went
   * backwards, and all running servers agree.
   */
  async check(): Promise<void> {
    const leader = await this.#cluster.leader();
    const stored = await readAllKeys(leader, "consistent");
    const lost = [...this.acked]
      .filter(([key, value]) => stored.get(key) !== value)
      .map(([key]) => key);
    assert.deepEqual(lost, [], "acknowledged writes were lost");
    const unexpected = [...stored].filter(
      ([key, value]) =>
        key.startsWith("once/") && this.acked.get(key) !== value && this.unsure.get(key) !== value,
    );
    assert.deepEqual(unexpected, [], "found values that were never written");
    for (const { counterKey, acked, sent } of this.#clients) {
      const found = Number(stored.get(counterKey) ?? 0);
      assert(
        found >= acked && found <= sent,
        `${counterKey} is ${found}, last acknowledged ${acked}, last sent ${sent}`,
      );
    }
    for (const server of this.#cluster.running) {
      let differingKeys: readonly string[] = [];
      const same = async (): Promise<boolean> => {
        differingKeys = difference(
          await readAllKeys(leader, "consistent"),
          await readAllKeys(server, "stale"),
        );
        return differingKeys.length === 0;
      };
      // the assertion below reports the differences
      await until(`${server.name} has caught up`, same, 60_000, 100).catch(() => undefined);
      assert.deepEqual(differingKeys, [], `${server.name} diverges from the leader`);
    }
  }
}

/** Reads all keys and values from one server. */
export async function readAllKeys(
  server: ServerProcess,
  mode: "stale" | "consistent",
): Promise<ReadonlyMap<string, string>> {
  const response = await server.api.requestWithRetry("GET", `/v1/kv/?recurse&${mode}`, {
    timeoutMs: 60_000,
  });
  assert.equal(response.status, 200, response.body.toString());
  const entries = JSON.parse(response.body.toString()) as readonly {
    readonly Key: string;
    readonly Value: string | null;
  }[];
  return new Map(
    entries.map(({ Key, Value }) => [Key, Buffer.from(Value ?? "", "base64").toString()]),
  );
}

function difference(
  one: ReadonlyMap<string, string>,
  other: ReadonlyMap<string, string>,
): readonly string[] {
  return [...new Set([...one.keys(), ...other.keys()])].filter(
    (key) => one.get(key) !== other.get(key),
  );
}

async function tryWrite(api: Api, key: string, value: string): Promise<boolean> {
  try {
    const response = await api.request("PUT", `/v1/kv/${key}`, { body: value, timeoutMs: 15_000 });
    return response.status === 200 && response.body.toString().trim() === "true";
  } catch {
    return false; // no response: the write may or may not have been applied
  }
}
