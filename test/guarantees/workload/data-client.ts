import type { Change, Entry, Query, Read, Write } from "../history.ts";
import { type Caller, type Exchange, parseBody, type Recorder } from "./recorder.ts";
import type { AgentResponse } from "./target.ts";

/** A node without an agent, whose registrations only the clients change. */
export const EXTERNAL_NODE = { Node: "guarantees", Address: "192.0.2.1" } as const;
export const SERVICE = "moving";

interface KvRow {
  readonly Key: string;
  readonly Value: string | null;
  readonly ModifyIndex: number;
}

interface HealthRow {
  readonly Service: { readonly Address: string; readonly ModifyIndex: number };
}

/** Reads and writes keys and one service, and records the results. */
export class DataClient {
  readonly #recorder: Recorder;
  #values = 0;

  constructor(recorder: Recorder) {
    this.#recorder = recorder;
  }

  /** Returns a unique value. All have the same length, so that a full store accepts overwrites. */
  createValue(): string {
    return `v${String(++this.#values).padStart(6, "0")}`;
  }

  set(caller: Caller, key: string): Promise<Write> {
    return this.write(caller, { verb: "set", key, value: this.createValue() });
  }

  write(caller: Caller, change: Change): Promise<Write> {
    return this.#record([change], this.#sendChange(caller, change));
  }

  transact(caller: Caller, changes: readonly Change[]): Promise<Write> {
    const body = changes.map(toTxnOperation);
    return this.#record(changes, this.#recorder.send(caller, "PUT", "/v1/txn", { body }));
  }

  /** Gives the service a unique address, always of the same length. */
  moveService(caller: Caller): Promise<Write> {
    const address = `10${this.createValue().slice(1).replace(/\d\d/g, ".1$&")}`;
    const body = { ...EXTERNAL_NODE, Service: { Service: SERVICE, Address: address } };
    const exchange = this.#recorder.send(caller, "PUT", "/v1/catalog/register", { body });
    return this.#record([{ verb: "set", key: SERVICE, value: address }], exchange);
  }

  async read(caller: Caller, query: Query, blocking?: Read["blocking"]): Promise<Read> {
    const read =
      query.view === "dns"
        ? await this.#resolve(caller, query)
        : await this.#get(caller, query, blocking);
    this.#recorder.history.reads.push(read);
    return read;
  }

  #sendChange(caller: Caller, change: Change): Promise<Exchange> {
    const recorder = this.#recorder;
    const path = `/v1/kv/${change.key}`;
    switch (change.verb) {
      case "set":
        return recorder.send(caller, "PUT", path, { body: change.value });
      case "cas": {
        const index = change.expected?.modifyIndex ?? 0;
        return recorder.send(caller, "PUT", `${path}?cas=${index}`, { body: change.value });
      }
      case "delete":
        return recorder.send(caller, "DELETE", path);
      case "delete-tree":
        return recorder.send(caller, "DELETE", `${path}?recurse`);
    }
  }

  async #record(changes: readonly Change[], exchange: Promise<Exchange>): Promise<Write> {
    const write = { ...(await exchange).call, changes };
    this.#recorder.history.writes.push(write);
    return write;
  }

  async #get(caller: Caller, query: Query, blocking: Read["blocking"]): Promise<Read> {
    const parameters: string[] = [];
    if (query.view === "prefix") parameters.push("recurse");
    if (query.mode !== "default") parameters.push(query.mode);
    if (blocking) parameters.push(`index=${blocking.previous.index}`, `wait=${blocking.waitMs}ms`);
    const route = query.view === "health" ? "health/service" : "kv";
    const path = `/v1/${route}/${query.key}?${parameters.join("&")}`;
    const options = { waitMs: blocking?.waitMs };
    const { call, response } = await this.#recorder.send(caller, "GET", path, options);
    const index = Number(response?.headers["x-consul-index"] ?? 0);
    return { ...call, ...query, blocking, index, entries: parseEntries(query, response) };
  }

  async #resolve(caller: Caller, query: Query): Promise<Read> {
    const { target } = this.#recorder;
    const { client, agent = this.#recorder.pickAgent() } = caller;
    const start = { client, agent: agent.name, run: agent.getRun(), fromMs: target.now() };
    const records = await agent.resolve(`${query.key}.service.consul`);
    const addresses = records?.map(({ address }) => address);
    target.trace?.(`${client} on ${agent.name}: DNS ${query.key} -> ${addresses}`);
    return {
      ...start,
      ...query,
      mode: "stale",
      toMs: target.now(),
      outcome: addresses === undefined ? "unknown" : "ok",
      index: undefined,
      // A negative answer does not show its TTL.
      mayBeLastAnswer: records?.every(({ ttl }) => ttl > 0) === true,
      entries: (addresses ?? []).map((value) => ({
        key: query.key,
        value,
        modifyIndex: undefined,
      })),
    };
  }
}

/** Encodes a change for `PUT /v1/txn`. */
export function toTxnOperation(change: Change): unknown {
  const value = "value" in change ? Buffer.from(change.value).toString("base64") : undefined;
  const index = change.verb === "cas" ? (change.expected?.modifyIndex ?? 0) : undefined;
  return { KV: { Verb: change.verb, Key: change.key, Value: value, Index: index } };
}

function parseEntries({ view, key }: Query, response: AgentResponse | undefined): readonly Entry[] {
  if (view === "health")
    return (parseBody<HealthRow[]>(response) ?? []).map(({ Service }) => ({
      key,
      value: Service.Address,
      modifyIndex: Service.ModifyIndex,
    }));
  return (parseBody<KvRow[]>(response) ?? []).map(({ Key, Value, ModifyIndex }) => ({
    key: Key,
    value: Buffer.from(Value ?? "", "base64").toString(),
    modifyIndex: ModifyIndex,
  }));
}
