// A load that never reuses a name, while the amount of live data stays constant.
import { randomBytes, randomUUID } from "node:crypto";
import type { Resolver } from "node:dns/promises";
import { CHANGE_MESSAGE_HEADER } from "../../../src/lib/util/net/change-message.ts";
import type { ServerProcess } from "../../../test/support/server-process.ts";
import { createResolver, findNothing, type MemoryLoad, sendJson } from "./agent-requests.ts";

/** Objects are deleted this many rounds after their creation. */
const LIFETIME_ROUNDS = 100;
/** Tokens, sessions, nodes and local registrations are replaced once in this many rounds. */
const SLOW_CHURN_ROUNDS = 5;
const KEYS_PER_ROUND = 6;
const INSTANCES_PER_ROUND = 4;
const VALUE_BYTES = 256;
const DURABLE_HISTORY_BYTES = 4 * 2 ** 20;
const RULES = 'key_prefix "" { policy = "write" }';

interface Token {
  readonly AccessorID: string;
  readonly SecretID: string;
}

export class Churn implements MemoryLoad {
  readonly #agent: ServerProcess;
  readonly #resolver: Resolver;
  /** The deletions that are due, by round. */
  readonly #cleanups = new Map<number, (() => Promise<unknown>)[]>();
  #round = 0;
  #writerToken = "";

  constructor(agent: ServerProcess) {
    this.#agent = agent;
    this.#resolver = createResolver(agent);
  }

  async prepare(): Promise<void> {
    await this.#send("PUT", `/v1/kv-history/rule/durable/?max-bytes=${DURABLE_HISTORY_BYTES}`);
    await this.#send("PUT", "/v1/catalog/register", { Node: "external", Address: "127.0.0.2" });
  }

  async runRound(round: number): Promise<void> {
    this.#round = round;
    if (this.#round % SLOW_CHURN_ROUNDS === 0) {
      await this.#addWriter();
      await Promise.all([this.#addSession(), this.#addNode(), this.#addLocalService()]);
    }
    await Promise.all([this.#replaceKeys(), this.#replaceInstances()]);
    await this.#lookUp();
    for (const cleanUp of this.#cleanups.get(this.#round) ?? []) await cleanUp();
    this.#cleanups.delete(this.#round);
  }

  async #addWriter(): Promise<void> {
    const Name = `team-${this.#round}`;
    const Rules = `${RULES}\nservice "${Name}" { policy = "read" }`;
    const policy = await this.#send<{ ID: string }>("PUT", "/v1/acl/policy", { Name, Rules });
    const request = { Description: `Deployment ${this.#round}`, Policies: [{ Name }] };
    const token = await this.#send<Token>("PUT", "/v1/acl/token", request);
    this.#writerToken = token.SecretID;
    this.#later("DELETE", `/v1/acl/token/${token.AccessorID}`);
    this.#later("DELETE", `/v1/acl/policy/${policy.ID}`);
  }

  async #addSession(): Promise<void> {
    const request = { Name: `job-${this.#round}`, TTL: "1h", Behavior: "delete", NodeChecks: [] };
    const { ID } = await this.#send<{ ID: string }>("PUT", "/v1/session/create", request);
    await this.#send("PUT", `/v1/kv/locks/${this.#round}?acquire=${ID}`);
    this.#later("PUT", `/v1/session/destroy/${ID}`);
  }

  async #addNode(): Promise<void> {
    const Node = `node-${this.#round}`;
    const Check = { Name: `check-${this.#round}`, Status: "critical" };
    await this.#send("PUT", "/v1/catalog/register", { Node, Address: "127.0.0.3", Check });
    this.#later("PUT", "/v1/catalog/deregister", { Node });
  }

  async #addLocalService(): Promise<void> {
    const Name = `local-${this.#round}`;
    const Check = { TTL: "1h", Status: "passing" };
    await this.#send("PUT", "/v1/agent/service/register", { Name, Port: 80, Check });
    this.#later("PUT", `/v1/agent/service/deregister/${Name}`);
  }

  async #replaceKeys(): Promise<void> {
    const listKeys = (round: number): string[] =>
      Array.from({ length: KEYS_PER_ROUND }, (_, at) => {
        return `${at % 2 === 0 ? "durable" : "plain"}/${round}/${at}`;
      });
    const Value = randomBytes(VALUE_BYTES).toString("base64");
    const operations = [
      ...listKeys(this.#round).map((Key) => ({ KV: { Verb: "set", Key, Value } })),
      ...listKeys(this.#round - LIFETIME_ROUNDS).map((Key) => ({ KV: { Verb: "delete", Key } })),
    ];
    await this.#send("PUT", "/v1/txn", operations, {
      "X-Consul-Token": this.#writerToken,
      "Idempotency-Key": randomUUID(),
      [CHANGE_MESSAGE_HEADER]: `Release ${this.#round}`,
    });
  }

  async #replaceInstances(): Promise<void> {
    const listOperations = (Verb: string, round: number): unknown[] =>
      Array.from({ length: INSTANCES_PER_ROUND }, (_, at) => {
        const Service = { ID: `web-${round}-${at}`, Service: `web-${round}`, Port: 80 + at };
        return { Service: { Verb, Node: "external", Service } };
      });
    const expiredRound = this.#round - LIFETIME_ROUNDS;
    const deletes = expiredRound < 0 ? [] : listOperations("delete", expiredRound);
    await this.#send("PUT", "/v1/txn", [...listOperations("set", this.#round), ...deletes]);
  }

  /** Looks up the new names, and names that never exist, once each. */
  async #lookUp(): Promise<void> {
    const round = this.#round;
    await Promise.all([
      this.#resolver.resolveSrv(`web-${round}.service.consul`),
      findNothing(this.#resolver, `missing-${round}.service.consul`),
      findNothing(this.#resolver, `missing-${round}.node.consul`),
      this.#send("GET", `/v1/health/service/web-${round}?stale`),
      this.#send("GET", `/v1/health/service/absent-${round}?stale`),
    ]);
  }

  #later(method: string, path: string, body?: unknown): void {
    const dueRound = this.#round + LIFETIME_ROUNDS;
    const cleanups = this.#cleanups.get(dueRound) ?? [];
    this.#cleanups.set(dueRound, [...cleanups, () => this.#send(method, path, body)]);
  }

  #send<Result>(method: string, path: string, body?: unknown, headers = {}): Promise<Result> {
    return sendJson(this.#agent, [method, path, body], headers);
  }
}
