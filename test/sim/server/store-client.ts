import { assertNever } from "../../../src/lib/util/assert.ts";
import {
  type ByteString,
  byteStringToUtf8,
  utf8ToByteString,
} from "../../../src/lib/util/byte-string.ts";
import type {
  KvEntry,
  KvWriteOp,
  ReadOptions,
  RpcBackend,
  TxnOp,
} from "../../../src/model/index.ts";
import { History } from "../checkers/history.ts";
import type { SimProcess } from "../engine/process.ts";
import type { SimRandom } from "../engine/random.ts";
import type { Scheduler } from "../engine/scheduler.ts";
import { simulateCall } from "../simulate-call.ts";
import type {
  ObservedEntry,
  StoreHistory,
  StoreInput,
  StoreOperation,
  StoreOutput,
} from "./calls.ts";
import { PAIR } from "./store-rules.ts";

/** A server as clients see it. */
export interface ServerEndpoint {
  readonly name: string;
  readonly process: SimProcess | undefined;
  /** The server's backend, or `undefined` while the server is not ready. */
  readonly backend: RpcBackend | undefined;
  readonly leads: boolean;
}

/**
 * The node that client sessions are bound to. It has no health checks that could invalidate them.
 */
const CLIENT_NODE = "clients";
const CALL_TIMEOUT_MS = 8_000;
export const WRITE = { datacenter: "", token: "" };

/** Sends calls to servers and records them in the history. */
export class StoreClient {
  readonly history: StoreHistory = new History();
  readonly #scheduler: Scheduler;
  readonly #random: SimRandom;

  constructor(scheduler: Scheduler, random: SimRandom) {
    this.#scheduler = scheduler;
    this.#random = random;
  }

  async call(client: string, server: ServerEndpoint, input: StoreInput): Promise<StoreOperation> {
    const scheduler = this.#scheduler;
    const operation = this.history.begin({
      client,
      server: server.name,
      input,
      nowMs: scheduler.now,
      stamp: scheduler.stamp(),
    });
    scheduler.note(operation.invoked, () => `${client} ${server.name} ${JSON.stringify(input)}`);
    const { backend } = server;
    const response = await simulateCall(scheduler, {
      process: backend === undefined ? undefined : server.process,
      latencyMs: this.#random.between(0.05, 0.5),
      timeoutMs: CALL_TIMEOUT_MS + (input.kind === "watch" ? input.waitMs * 2 : 0),
      run: () => perform(backend, input),
    });
    operation.returned = scheduler.stamp();
    operation.returnedMs = scheduler.now;
    operation.outcome = response.outcome;
    operation.output = response.output;
    scheduler.note(
      operation.returned,
      () =>
        `${client} ${server.name} ${JSON.stringify(input)} -> ${response.outcome} ${JSON.stringify(response.output)} ${response.error?.message ?? ""}`,
    );
    return operation;
  }

  /** Registers the node that sessions are bound to. Returns false on failure. */
  async prepare(server: ServerEndpoint): Promise<boolean> {
    const { backend, process } = server;
    if (backend === undefined) return false;
    const node = {
      id: "",
      node: CLIENT_NODE,
      address: "10.1.0.1",
      datacenter: "",
      taggedAddresses: undefined,
      meta: undefined,
    };
    const registration = { node, skipNodeUpdate: false, service: undefined, checks: [] };
    const run = async (): Promise<unknown> =>
      backend.call("Catalog.Register", { registration, options: WRITE });
    const response = await simulateCall(this.#scheduler, {
      process,
      latencyMs: 0.2,
      timeoutMs: CALL_TIMEOUT_MS,
      run,
    });
    return response.outcome === "ok";
  }
}

async function perform(backend: RpcBackend | undefined, input: StoreInput): Promise<StoreOutput> {
  if (backend === undefined) throw new Error("A call to a server that is not ready");
  switch (input.kind) {
    case "set":
      return write(backend, {
        verb: "set",
        key: key(input.key),
        value: Buffer.from(input.value),
        flags: 0n,
      });
    case "delete":
      return write(backend, { verb: "delete", key: key(input.key) });
    case "cas":
      return write(backend, {
        verb: "cas",
        key: key(input.key),
        value: Buffer.from(input.value),
        flags: 0n,
        index: input.index,
      });
    case "acquire":
      return write(backend, {
        verb: "lock",
        key: key(input.key),
        value: Buffer.from(input.value),
        flags: 0n,
        session: input.session,
      });
    case "release":
      return write(backend, {
        verb: "unlock",
        key: key(input.key),
        value: Buffer.alloc(0),
        flags: 0n,
        session: input.session,
      });
    case "get": {
      const { value, meta } = await backend.call("KV.Get", {
        key: key(input.key),
        options: buildReadOptions({ consistency: input.mode }),
      });
      return { kind: "entry", entry: toObservedEntry(value), index: meta.index };
    }
    case "watch": {
      const { value, meta } = await backend.call("KV.Get", {
        key: key(input.key),
        options: buildReadOptions({ minIndex: input.minIndex, maxWaitMs: input.waitMs }),
      });
      return { kind: "entry", entry: toObservedEntry(value), index: meta.index };
    }
    case "list": {
      const { value, meta } = await backend.call("KV.List", {
        prefix: key(input.prefix),
        options: buildReadOptions({ consistency: "stale" }),
      });
      return {
        kind: "entries",
        entries: value.flatMap((entry) => toObservedEntry(entry) ?? []),
        index: meta.index,
      };
    }
    case "set-pair":
      return setPair(backend, input.value);
    case "get-pair": {
      const { value, meta } = await backend.call("KV.List", {
        prefix: key(`${PAIR}/`),
        options: buildReadOptions({ consistency: input.mode }),
      });
      return { kind: "entry", entry: mergePair(value), index: meta.index };
    }
    case "session-create":
    case "session-renew":
    case "session-destroy":
      return performSession(backend, input);
    default:
      return assertNever(input);
  }
}

async function performSession(
  backend: RpcBackend,
  input: StoreInput & { readonly kind: `session-${string}` },
): Promise<StoreOutput> {
  switch (input.kind) {
    case "session-create": {
      const session = {
        id: "",
        name: "",
        node: CLIENT_NODE,
        lockDelayNs: input.delayMs * 1e6,
        behavior: "release",
        ttl: `${input.ttlMs}ms`,
        nodeChecks: [],
        serviceChecks: undefined,
      } as const;
      return {
        kind: "session",
        id: await backend.call("Session.Create", { session, options: WRITE }),
      };
    }
    case "session-renew":
      return {
        kind: "session",
        id: (await backend.call("Session.Renew", { id: input.session, options: WRITE }))?.id,
      };
    case "session-destroy":
      await backend.call("Session.Destroy", { id: input.session, options: WRITE });
      return { kind: "done", done: true };
    default:
      return assertNever(input);
  }
}

async function write(backend: RpcBackend, body: KvWriteOp): Promise<StoreOutput> {
  return { kind: "done", done: await backend.call("KV.Apply", { write: body, options: WRITE }) };
}

async function setPair(backend: RpcBackend, value: string): Promise<StoreOutput> {
  const one = (name: string): TxnOp => ({
    kind: "kv",
    op: { verb: "set", key: key(`${PAIR}/${name}`), value: Buffer.from(value), flags: 0n },
  });
  const { errors } = await backend.call("Txn.Apply", { ops: [one("a"), one("b")], options: WRITE });
  if (errors.length > 0)
    throw new Error(`A transaction of two sets failed: ${JSON.stringify(errors)}`);
  return { kind: "done", done: true };
}

/**
 * Merges the entries of the two keys that every transaction writes together. If their values
 * differ, the merged entry gets a value that no client wrote, so the checker reports a violation.
 */
function mergePair(entries: readonly KvEntry[]): ObservedEntry | undefined {
  const [a, b] = entries.map(toObservedEntry);
  if (a === undefined && b === undefined) return undefined;
  const value = a?.value === b?.value ? (a?.value ?? "") : `torn: ${a?.value} and ${b?.value}`;
  return {
    key: PAIR,
    value,
    session: "",
    modifyIndex: Math.max(a?.modifyIndex ?? 0, b?.modifyIndex ?? 0),
  };
}

function toObservedEntry(entry: KvEntry | undefined): ObservedEntry | undefined {
  if (entry === undefined) return undefined;
  return {
    key: byteStringToUtf8(entry.key),
    value: byteStringToUtf8(entry.value),
    session: entry.session,
    modifyIndex: entry.modifyIndex,
  };
}

function key(text: string): ByteString {
  return utf8ToByteString(text);
}

export function buildReadOptions(some: Partial<ReadOptions>): ReadOptions {
  return {
    datacenter: "",
    token: "",
    consistency: "default",
    maxStaleMs: undefined,
    minIndex: 0,
    maxWaitMs: 0,
    filter: "",
    ...some,
  };
}
