import assert from "node:assert/strict";
import { AnswerStore, followLists } from "../../../../../src/agent/answers/index.ts";
import { realClock } from "../../../../../src/lib/platform/index.ts";
import {
  gatherPages,
  getPageFormat,
  interceptCalls,
  type ListMethodName,
  type ListRequest,
  type ReadOptions,
  type ReadResponse,
  type RpcBackend,
} from "../../../../../src/model/index.ts";
import { encodeCommand } from "../../../../../src/server/state/index.ts";
import { until } from "../../../../support/until.ts";
import { createServerConfig, READ, TestCluster } from "../../cluster.ts";

export const ROOT = "11111111-2222-3333-4444-555555555555";
export const ROWS = 300;
const PADDING = "x".repeat(200);
const WEB = { service: "web", connect: false, tags: [], nodeMeta: {}, near: "" };

/** A request of each list, whose result is large enough for an agent to hold. */
export const LIST_SAMPLES: Readonly<Record<ListMethodName, readonly object[]>> = {
  "KV.List": [{ prefix: "k/" }],
  "KV.Keys": [
    { prefix: "k/", separator: "" },
    { prefix: "k/", separator: "/" },
  ],
  "Catalog.Nodes": [{ nodeMeta: {}, near: "" }],
  "Catalog.Services": [{ nodeMeta: {} }],
  "Catalog.ServiceNodes": [WEB],
  "Health.Node": [{ node: "big" }],
  "Health.Checks": [{ service: "web", nodeMeta: {}, near: "" }],
  "Health.State": [{ state: "passing", nodeMeta: {}, near: "" }],
  "Health.ServiceNodes": [WEB],
  "Internal.Services": [{}],
  "Coordinate.ListNodes": [{}],
};

/** What has passed between an agent and the servers. */
export interface Exchange {
  readonly options: ReadOptions;
  /** The rows of the first page. Unset until the response has arrived. */
  rows?: number;
  outcome?: "listing" | "edits" | "unknown-version";
}

/** An agent's store of answers. Its reads reach the leader over RPC, through a follower. */
export class ListAgent implements Disposable {
  readonly exchanges: Exchange[] = [];
  readonly #store = new AnswerStore({
    clock: realClock,
    isServer: false,
    isOutage: () => false,
    servers: undefined,
  });
  readonly #backend: RpcBackend;
  server: RpcBackend;

  constructor(server: RpcBackend) {
    this.server = server;
    const observed = interceptCalls(server, (async (
      method: ListMethodName,
      request: ListRequest,
      onCancel: () => void,
    ) => {
      const exchange: Exchange = { options: request.options };
      this.exchanges.push(exchange);
      const response = await this.server.call(method, request, onCancel);
      const { changes } = response.meta;
      exchange.rows = getPageFormat(method).countRows(response.value);
      exchange.outcome = changes ? (changes.edits ? "edits" : "unknown-version") : "listing";
      return response;
    }) as never);
    this.#backend = followLists(observed, this.#store);
  }

  read(method: ListMethodName, fields: object, options: Partial<ReadOptions> = {}) {
    return readWhole(this.#backend, method, fields, options);
  }

  /** Returns the outcomes of the exchanges since the last call. */
  takeOutcomes(): string {
    return this.exchanges
      .splice(0)
      .map(({ outcome }) => outcome)
      .join();
  }

  [Symbol.dispose](): void {
    this.#store[Symbol.dispose]();
  }
}

export async function readWhole(
  backend: RpcBackend,
  method: ListMethodName,
  fields: object,
  options: Partial<ReadOptions> = {},
): Promise<ReadResponse<unknown>> {
  const request = { ...fields, options: { ...READ, token: ROOT, acceptsPages: true, ...options } };
  return gatherPages(method, await backend.call(method, request as never));
}

/** Two servers with ACLs, and a few hundred rows in each list. */
export class ListSite implements AsyncDisposable {
  readonly servers: TestCluster;
  #serial = 0;

  private constructor(servers: TestCluster) {
    this.servers = servers;
  }

  static async start(): Promise<ListSite> {
    const base = createServerConfig(1);
    const tokens = { ...base.access.tokens, master: ROOT, agent: ROOT };
    const access = { ...base.access, enabled: true, tokens } as const;
    const http = { ...base.http, listen: ["127.0.0.1:0"] };
    const site = new ListSite(await TestCluster.start(2, { access, http }));
    try {
      await site.#fill();
      return site;
    } catch (error) {
      await site[Symbol.asyncDispose]();
      throw error;
    }
  }

  async #fill(): Promise<void> {
    await until("the token works", () => this.send("PUT", "kv/first", 1));
    await this.send("PUT", "catalog/register", { Node: "big", Address: "10.0.0.1" });
    for (let first = 0; first < ROWS; first += 10)
      await this.set(...Array.from({ length: 10 }, (_, at) => first + at));
  }

  get follower(): RpcBackend {
    return (this.servers.followers[0] ?? assert.fail()).backend;
  }

  async send(method: string, path: string, body?: unknown) {
    const response = await fetch(`http://${this.servers.leader.httpAddresses[0]}/v1/${path}`, {
      method,
      headers: { "X-Consul-Token": ROOT },
      body: JSON.stringify(body),
    });
    const text = await response.text();
    assert.equal(response.status, 200, text);
    return JSON.parse(text);
  }

  /** Adds or changes the rows with these numbers in every list. */
  async set(...numbers: number[]): Promise<void> {
    const Meta = { serial: String(++this.#serial), padding: PADDING };
    const Tags = [Meta.serial, PADDING];
    const check = { Name: "c", Status: "passing", Output: Meta.serial };
    const listOps = (at: number, Node = `n${at}`) => [
      { KV: { Verb: "set", Key: `k/${at}${PADDING}/v`, Value: btoa(Meta.serial) } },
      { Node: { Verb: "set", Node: { Node, Address: "10.0.0.2", Meta } } },
      { Service: { Verb: "set", Node, Service: { ID: "web", Service: "web", Port: at, Meta } } },
      { Service: { Verb: "set", Node, Service: { ID: "own", Service: `s${at}`, Tags } } },
      { Check: { Verb: "set", Check: { ...check, Node, CheckID: "c", ServiceID: "web" } } },
      { Check: { Verb: "set", Check: { ...check, Node: "big", CheckID: `c${at}` } } },
    ];
    await this.send(
      "PUT",
      "txn",
      numbers.flatMap((at) => listOps(at)),
    );
    const coord = { vec: [this.#serial, 0, 0, 0, 0, 0, 0, 0], error: 1, adjustment: 0, height: 1 };
    const updates = numbers.map((at) => ({ node: `n${at}`, segment: "", coord }));
    await this.servers.leader.raft.propose(
      encodeCommand({ type: "coordinates.update", body: { updates } }),
    );
  }

  async remove(at: number): Promise<void> {
    await this.send("PUT", "txn", [
      { KV: { Verb: "delete", Key: `k/${at}${PADDING}/v` } },
      { Node: { Verb: "delete", Node: { Node: `n${at}` } } },
      { Check: { Verb: "delete", Check: { Node: "big", CheckID: `c${at}` } } },
    ]);
  }

  /** Creates a token that may read all but the rows whose numbers begin with `hidden`. */
  async createToken(hidden: string) {
    const Name = `hides-${++this.#serial}`;
    const getRules = (digits: string) =>
      Object.entries({ key: "k/", node: "n", service: "s" })
        .map(
          ([kind, prefix]) => `${kind}_prefix "" { policy = "read" }
          ${kind}_prefix "${prefix}${digits}" { policy = "deny" }`,
        )
        .join("\n");
    const policy = await this.send("PUT", "acl/policy", { Name, Rules: getRules(hidden) });
    const token = await this.send("PUT", "acl/token", { Policies: [{ Name }] });
    return {
      token: token.SecretID as string,
      hide: (digits: string) =>
        this.send("PUT", `acl/policy/${policy.ID}`, { Name, Rules: getRules(digits) }),
      revoke: () => this.send("DELETE", `acl/token/${token.AccessorID}`),
    };
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.servers[Symbol.asyncDispose]();
  }
}
