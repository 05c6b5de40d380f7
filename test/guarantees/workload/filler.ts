import type { Call, Change, NonGrowingCall } from "../history.ts";
import { EXTERNAL_NODE, toTxnOperation } from "./data-client.ts";
import type { Caller, Recorder } from "./recorder.ts";

const FIXED_KEY = "filler/fixed";
const FIXED_BYTES = 1_000;
const MAX_BLOCK_BYTES = 256 * 1024;
const MIN_BLOCK_BYTES = 16;
/** The share of the quota that the filler frees. The store stays above its warning level. */
const FREED_RATIO = 0.08;
/** The share of the quota in tombstones that makes a nearly full store reap them early. */
const TOMBSTONE_RATIO = 0.012;
const CHURN_KEYS = 32;

interface Block {
  readonly key: string;
  readonly bytes: number;
  readonly writtenMs: number;
}

interface Probe extends Pick<NonGrowingCall, "description" | "expected" | "sinceMs"> {
  readonly method?: "DELETE";
  readonly path: string;
  readonly body?: unknown;
}

/** Moves the store between nearly full and full, and sends requests that need no room. */
export class Filler {
  readonly #recorder: Recorder;
  readonly #quotaBytes: number;
  readonly #blocks: Block[] = [];
  #caller: Caller = { client: "filler" };
  #keys = 0;
  #setUpMs = 0;
  #isFull = false;

  constructor(recorder: Recorder, quotaBytes: number) {
    this.#recorder = recorder;
    this.#quotaBytes = quotaBytes;
  }

  async setUp(): Promise<void> {
    this.#setUpMs = this.#recorder.target.now();
    await this.#recorder.prepare(`/v1/kv/${FIXED_KEY}`, "x".repeat(FIXED_BYTES));
    await this.#recorder.prepare("/v1/catalog/register", buildRegistration([]));
  }

  /** Runs until `signal` aborts, and then deletes its data. */
  async run(signal: AbortSignal): Promise<void> {
    const recorder = this.#recorder;
    while (!signal.aborted) {
      await this.#fill(signal);
      for (const probe of this.#createProbes()) if (!signal.aborted) await this.#probe(probe);
      await recorder.pause(5);
      await this.#free(signal);
      for (let round = 0; round < 4 && !signal.aborted; round++) {
        await this.#leaveTombstones();
        await recorder.pause(8);
      }
    }
    await recorder.retry("filler/", () => this.#send("DELETE", "/v1/kv/filler/?recurse"));
  }

  /** Writes ever smaller blocks, until the store refuses the smallest. */
  async #fill(signal: AbortSignal): Promise<void> {
    let bytes = Math.min(MAX_BLOCK_BYTES, Math.floor(this.#quotaBytes / 20));
    while (!this.#isFull && !signal.aborted) {
      const key = this.#createKey();
      const { outcome, fromMs } = await this.#send("PUT", `/v1/kv/${key}`, "x".repeat(bytes));
      if (outcome === "ok") this.#blocks.push({ key, bytes, writtenMs: fromMs });
      else if (outcome === "quota") bytes = Math.floor(bytes / 4);
      else await this.#recorder.pause(2);
      this.#isFull = bytes < MIN_BLOCK_BYTES;
    }
  }

  *#createProbes(): Iterable<Probe> {
    const { random } = this.#recorder.target;
    const path = `/v1/kv/${FIXED_KEY}`;
    const passing = { expected: "ok", sinceMs: this.#setUpMs } as const;
    const failing = { ...passing, expected: "false" } as const;
    const value = "x".repeat(2 * FIXED_BYTES);
    const cas: Change = { verb: "cas", key: FIXED_KEY, value, expected: undefined };
    const tags = Array.from({ length: random.int(5) }, (_, at) =>
      String(at).repeat(1 + random.int(20)),
    );
    const registration = { path: "/v1/catalog/register", body: buildRegistration(tags) };
    yield { ...passing, description: "a change of short tags", ...registration };
    const body = String(random.int(10)).repeat(FIXED_BYTES);
    yield { ...passing, description: "an overwrite of the same size", path, body };
    yield { ...failing, description: "a failing CAS", path: `${path}?cas=0`, body: value };
    yield { ...failing, description: "a failing transaction", ...buildTransaction([cas]) };
    const block = this.#blocks.shift();
    if (block === undefined) return;
    const changes: Change[] = [{ verb: random.pick(["delete", "delete-tree"]), key: block.key }];
    if (block.bytes > FIXED_BYTES)
      changes.push({ verb: "set", key: this.#createKey(), value: "x" });
    yield {
      description: "a transaction that deletes more than it writes",
      expected: "ok",
      sinceMs: block.writtenMs,
      ...buildTransaction(changes),
    };
  }

  async #probe({ method, path, body, ...expectation }: Probe): Promise<void> {
    const call = await this.#send(method ?? "PUT", path, body);
    this.#recorder.history.nonGrowingCalls.push({ ...call, ...expectation, wasFull: this.#isFull });
  }

  async #free(signal: AbortSignal): Promise<void> {
    this.#isFull = false;
    for (let freed = 0; freed < this.#quotaBytes * FREED_RATIO && !signal.aborted; ) {
      const block = this.#blocks.pop();
      if (block === undefined) return;
      await this.#probe({
        description: "a delete",
        expected: "ok",
        sinceMs: block.writtenMs,
        method: "DELETE",
        path: `/v1/kv/${block.key}`,
      });
      freed += block.bytes;
    }
  }

  /** Writes and deletes keys with long names, as a busy queue does with many short ones. */
  async #leaveTombstones(): Promise<void> {
    const length = Math.ceil((this.#quotaBytes * TOMBSTONE_RATIO) / CHURN_KEYS);
    const keys = Array.from({ length: CHURN_KEYS }, () => this.#createKey().padEnd(length, "x"));
    const sets = keys.map((key) => toTxnOperation({ verb: "set", key, value: "" }));
    const deletes = keys.map((key) => toTxnOperation({ verb: "delete", key }));
    await this.#send("PUT", "/v1/txn", sets);
    await this.#send("PUT", "/v1/txn", deletes);
  }

  #createKey(): string {
    return `filler/${++this.#keys}.`;
  }

  /** Sends a request, and stays with its agent for as long as that responds. */
  async #send(method: "PUT" | "DELETE", path: string, body?: unknown): Promise<Call> {
    const { client, agent = this.#recorder.pickAgent() } = this.#caller;
    const { call } = await this.#recorder.send({ client, agent }, method, path, { body });
    const hasFailed = call.outcome === "unknown" || call.outcome === "unsent";
    this.#caller = hasFailed ? { client } : { client, agent };
    return call;
  }
}

function buildRegistration(tags: readonly string[]): unknown {
  return { ...EXTERNAL_NODE, Service: { Service: "tagged", Tags: tags } };
}

function buildTransaction(changes: readonly Change[]): Pick<Probe, "path" | "body"> {
  return { path: "/v1/txn", body: changes.map(toTxnOperation) };
}
