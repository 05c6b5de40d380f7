import assert from "node:assert/strict";
import { Client, type Mirror } from "../../../src/index.ts";
import { sleep, until } from "../../support/until.ts";

export const PREFIX = "load/";
const WRITE_INTERVAL_MS = 100;
const RETRY_DELAY_MS = 250;
/** Written before the watchers start, so every listing must have it. */
const FIRST_KEY = `${PREFIX}first`;

interface Listing {
  readonly index: number;
  /** The values by their keys. */
  readonly values: ReadonlyMap<string, string>;
}

/** A writer, a mirror and a blocking query that keep running through outages. */
export class StoreClients implements AsyncDisposable {
  /** The time at which each key was acknowledged, in order. A key's value is its name. */
  readonly acknowledged = new Map<string, number>();
  readonly #client: Client;
  readonly #stop = new AbortController();
  /** The watchers that have received an empty store. */
  readonly #emptied = new Set<string>();
  #mirror: Mirror | undefined;
  #queried: Listing = { index: 0, values: new Map() };
  #loops: readonly Promise<void>[] = [];
  #isPaused = false;

  constructor(address: string, token: string) {
    this.#client = new Client({ address, token });
  }

  async start(): Promise<void> {
    await until("the first write", () => this.#write(FIRST_KEY));
    const onReset = (): void => {
      if (this.#mirror?.size === 0) this.#emptied.add("mirror");
    };
    this.#mirror = await until("the mirror starts", () => this.#client.mirror(PREFIX, { onReset }));
    this.#loops = [this.#runWriter(), this.#runQuery()];
  }

  async waitForWrites(count: number): Promise<void> {
    const goal = this.acknowledged.size + count;
    await until(`${count} more writes`, () => this.acknowledged.size >= goal);
  }

  /** Returns the acknowledged keys that the store lacks. */
  async listLostKeys(): Promise<readonly string[]> {
    const keys = [...this.acknowledged.keys()];
    const { values } = await until("a consistent read", () => this.#list({ consistent: true }));
    return keys.filter((key) => values.get(key) !== key);
  }

  /** Pauses the writer until both watchers have exactly the store's keys and values. */
  async checkWatchers(): Promise<void> {
    this.#isPaused = true;
    await until("both watchers agree with the store", async () => {
      const { values } = await this.#list({ consistent: true });
      const mirrored = this.#mirror?.list().map(({ key, value }) => [key, `${value}`] as const);
      assert.deepEqual(new Map(mirrored), values, `the mirror differs: ${this.#mirror?.error}`);
      assert.deepEqual(this.#queried.values, values, "the blocking query differs");
      return true;
    });
    this.#isPaused = false;
    assert.deepEqual([...this.#emptied], [], "a watcher was told that the store is empty");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort();
    await Promise.all([...this.#loops, this.#mirror?.[Symbol.asyncDispose]()]);
    this.#client[Symbol.dispose]();
  }

  async #write(key: string): Promise<boolean> {
    const options = { body: key, signal: this.#stop.signal };
    const isStored = (await this.#client.json("PUT", `/v1/kv/${key}`, options)) === true;
    if (isStored) this.acknowledged.set(key, performance.now());
    return isStored;
  }

  async #runWriter(): Promise<void> {
    for (let number = 1; !this.#stop.signal.aborted; number++) {
      if (!this.#isPaused) await this.#write(`${PREFIX}${number}`).catch(() => false);
      await sleep(WRITE_INTERVAL_MS);
    }
  }

  /** Keeps its index through errors, and ignores a result with the same index, as Consul's watches do. */
  async #runQuery(): Promise<void> {
    while (!this.#stop.signal.aborted) {
      const { index } = this.#queried;
      const listing = await this.#list({ index, wait: "10m" }).catch(() => undefined);
      if (listing?.values.size === 0) this.#emptied.add("blocking query");
      if (listing !== undefined && listing.index !== index) this.#queried = listing;
      await sleep(RETRY_DELAY_MS);
    }
  }

  async #list(query: Readonly<Record<string, string | number | boolean>>): Promise<Listing> {
    const { status, headers, body } = await this.#client.call("GET", `/v1/kv/${PREFIX}`, {
      query: { recurse: true, ...query },
      signal: this.#stop.signal,
    });
    assert.ok(status === 200 || status === 404, `${status} ${body}`);
    const rows: { Key: string; Value: string }[] = status === 404 ? [] : JSON.parse(`${body}`);
    const values = new Map(rows.map(({ Key, Value }) => [Key, atob(Value)]));
    return { index: Number(headers["x-consul-index"]), values };
  }
}
