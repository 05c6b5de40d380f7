import assert from "node:assert/strict";
import type { HttpResult, World, WorldAgent } from "../world/interfaces.ts";

const INTERVAL_MS = 250;
const SLOW_MS = 500;
const WATCH_WAIT_MS = 30_000;

export const COUNTER_PATH = "kv/counter";

/** An application on a healthy machine. It never retries a request. */
export class Caller {
  readonly failures: string[] = [];
  /** For each kind of request, the total time during which a new request was slow or failed. */
  readonly slowMs = new Map<string, number>();
  /** The number of increments that returned `true`. */
  increments = 0;
  readonly #world: World;
  readonly #agent: WorldAgent;
  readonly #key: string;
  #session = "";

  constructor(world: World, agent: WorldAgent) {
    this.#world = world;
    this.#agent = agent;
    this.#key = `kv/${agent.name}`;
  }

  async setUp(): Promise<void> {
    await this.#send("PUT", "agent/service/register", { Name: this.#agent.name });
    const created = await this.#send("PUT", "session/create", { TTL: "15s" });
    this.#session = created.json<{ ID: string }>().ID;
    await this.#put();
  }

  /** Starts requests at a fixed rate until `signal` aborts, and then waits for them. */
  async run(signal: AbortSignal): Promise<void> {
    const requests: Readonly<Record<string, () => Promise<unknown>>> = {
      put: () => this.#put(),
      get: () => this.#send("GET", this.#key),
      cas: () => this.#increment(),
      session: () => this.#send("PUT", `session/renew/${this.#session}`),
      dns: () => this.#lookUpService(),
    };
    const pending: Promise<void>[] = [];
    while (!signal.aborted) {
      for (const [kind, request] of Object.entries(requests))
        pending.push(this.#measure(kind, request));
      await this.#world.scheduler.sleep(INTERVAL_MS);
    }
    await Promise.all(pending);
  }

  /** Follows the key of `writer`, until its first change after `signal` has aborted. */
  async watch(writer: Caller, signal: AbortSignal): Promise<void> {
    const { scheduler } = this.#world;
    let index = 1;
    while (!signal.aborted) {
      const startedMs = scheduler.now;
      const path = `${writer.#key}?index=${index}&wait=${2 * WATCH_WAIT_MS}ms`;
      try {
        index = getIndex(await this.#send("GET", path, undefined, WATCH_WAIT_MS));
      } catch (error) {
        this.#recordFailure("watch", startedMs, error);
        await scheduler.sleep(INTERVAL_MS);
      }
      this.#addSlowTime("watch", Math.max(0, scheduler.now - startedMs - SLOW_MS));
    }
  }

  /** Writes the caller's key, which its session keeps locked. */
  async #put(): Promise<void> {
    const path = `${this.#key}?acquire=${this.#session}`;
    const result = await this.#send("PUT", path, String(this.#world.scheduler.now));
    assert.ok(result.json(), "the lock is lost");
  }

  async #increment(): Promise<void> {
    const read = await this.#send("GET", `${COUNTER_PATH}?raw`);
    const path = `${COUNTER_PATH}?cas=${getIndex(read)}`;
    const written = await this.#send("PUT", path, String(Number(read.text) + 1));
    if (written.json()) this.increments += 1;
  }

  async #lookUpService(): Promise<void> {
    const response = await this.#agent.dns(`${this.#agent.name}.service.consul`, "A");
    assert.ok(response !== undefined, "no response");
    assert.ok(response.answers?.length === 1, "the service is missing");
  }

  async #send(
    method: string,
    path: string,
    body?: unknown,
    timeoutMs = 12_000,
  ): Promise<HttpResult> {
    const result = await this.#agent.http(method, `/v1/${path}`, { body, timeoutMs });
    assert.ok(result.status === 200, `${method} ${result.outcome} ${result.status} ${result.text}`);
    return result;
  }

  async #measure(kind: string, request: () => Promise<unknown>): Promise<void> {
    const { scheduler } = this.#world;
    const startedMs = scheduler.now;
    try {
      await request();
      this.#addSlowTime(kind, scheduler.now - startedMs > SLOW_MS ? INTERVAL_MS : 0);
    } catch (error) {
      this.#recordFailure(kind, startedMs, error);
      this.#addSlowTime(kind, INTERVAL_MS);
    }
  }

  #addSlowTime(kind: string, ms: number): void {
    this.slowMs.set(kind, (this.slowMs.get(kind) ?? 0) + ms);
  }

  #recordFailure(kind: string, startedMs: number, error: unknown): void {
    if (!(error instanceof assert.AssertionError)) throw error;
    const interval = [startedMs, this.#world.scheduler.now].map(Math.round).join(" to ");
    this.failures.push(`${kind} on ${this.#agent.name}, ${interval} ms: ${error.message}`);
  }
}

function getIndex({ headers }: HttpResult): number {
  return Number(headers["x-consul-index"]);
}
