import assert from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import { startHttpServer } from "../../../../src/api/consul/index.ts";
import type { RunningServer } from "../../../../src/daemon/roles/index.ts";
import type { ByteString } from "../../../../src/lib/util/byte-string.ts";
import { Scope } from "../../../../src/lib/util/scope.ts";
import { type AclRows, type AclTable, getConfigEntryId } from "../../../../src/model/index.ts";
import { TestLog, testOptions } from "../../api/consul/scripted-backend.ts";
import { createServerConfig, TestCluster } from "../cluster.ts";
import { KEYS, LARGE_NODE_SERVICES, ROWS } from "./classes.ts";

export const ROOT = "11111111-2222-3333-4444-555555555555";

/** Counts the rows whose contents are read, in total and in the busiest event-loop turn. */
export class RowCounter implements Disposable {
  total = 0;
  maxPerTurn = 0;
  #turn = 0;
  #inTurn = 0;
  #nextTurn = this.#scheduleTurn();

  reset(): void {
    this.total = 0;
    this.maxPerTurn = 0;
  }

  /** Returns a copy of `row` that is counted once in each turn in which `field` is read. */
  observe<Row extends object>(row: Row, field: keyof Row): Row {
    const value = row[field];
    let countedIn = -1;
    const get = (): unknown => {
      if (countedIn !== this.#turn) this.#count();
      countedIn = this.#turn;
      return value;
    };
    return Object.defineProperty({ ...row }, field, { get, enumerable: true });
  }

  #count(): void {
    this.total += 1;
    this.maxPerTurn = Math.max(this.maxPerTurn, ++this.#inTurn);
  }

  /** An unreferenced immediate runs once in each turn, without keeping the loop busy. */
  #scheduleTurn(): NodeJS.Immediate {
    return setImmediate(() => {
      this.#turn += 1;
      this.#inTurn = 0;
      this.#nextTurn = this.#scheduleTurn();
    }).unref();
  }

  [Symbol.dispose](): void {
    clearImmediate(this.#nextTurn);
  }
}

const range = (count: number): number[] => Array.from({ length: count }, (_, at) => at);
const uuid = (at: number): string => `aaaaaaaa-0000-4000-8000-${String(at).padStart(12, "0")}`;
export const keyName = (at: number): string => `k/${String(at).padStart(5, "0")}/x`;

/**
 * Two servers with ACLs, whose leader has large tables. To save time, one row of each table is
 * written through the API, and its copies are put into the leader's tables directly.
 */
export class LargeCluster implements AsyncDisposable {
  readonly counter: RowCounter;
  readonly log = new TestLog();
  readonly ports = { leader: 0, follower: 0 };
  readonly servers: TestCluster;
  readonly #scope = new Scope();

  private constructor(servers: TestCluster, counter: RowCounter) {
    this.counter = this.#scope.use(counter);
    this.servers = this.#scope.use(servers);
  }

  static async start(
    counter = new RowCounter(),
    more?: Parameters<typeof TestCluster.start>[2],
  ): Promise<LargeCluster> {
    const defaults = createServerConfig(1).access;
    const tokens = { ...defaults.tokens, master: ROOT, agent: ROOT };
    const access = { ...defaults, enabled: true, tokens };
    const cluster = new LargeCluster(await TestCluster.start(2, { access }, more), counter);
    await cluster.#startHttpServers();
    await cluster.#writeFirstRows();
    cluster.#copyRows();
    return cluster;
  }

  get follower(): RunningServer {
    return this.servers.followers[0] ?? assert.fail("no follower");
  }

  fetch(target: string, init: RequestInit = {}, port = this.ports.follower): Promise<Response> {
    const headers = { "X-Consul-Token": ROOT, "Accept-Encoding": "identity", ...init.headers };
    return fetch(`http://127.0.0.1:${port}/v1/${target}`, { ...init, headers });
  }

  async write(target: string, body: unknown, method = "PUT"): Promise<string> {
    const response = await this.fetch(target, { method, body: JSON.stringify(body) });
    const text = await response.text();
    assert.equal(response.status, 200, `${target}: ${text}`);
    return text;
  }

  putKey(key: string, value: string): void {
    const { kv } = this.servers.leader.state.tables;
    const first = kv.rows.get("first") ?? assert.fail();
    const entry = { ...first, key: key as ByteString, value: value as ByteString };
    kv.put(this.counter.observe(entry, "key"));
  }

  /** Gives the node `n` thousands of services and checks. */
  async addLargeNode(): Promise<void> {
    const { services, checks } = this.servers.leader.state.tables;
    const service = services.rows.valuesUnder("n")[0] ?? assert.fail();
    const check = checks.rows.valuesUnder("n")[0] ?? assert.fail();
    for (const at of range(LARGE_NODE_SERVICES)) {
      const id = at % 2 === 0 ? `S${at}` : `${at}`;
      services.put(this.counter.observe({ ...service, id, service: id }, "tags"));
      if (at >= ROWS) continue;
      checks.put(this.counter.observe({ ...check, checkId: id, serviceId: id }, "output"));
    }
    // A write through the log clears the read cache.
    await this.write("catalog/register", { Node: "last", Address: "127.0.0.2" });
  }

  async #startHttpServers(): Promise<void> {
    const [leader, follower] = [this.servers.leader, this.follower];
    for (const [name, { backend }] of [
      ["leader", leader],
      ["follower", follower],
    ] as const) {
      const options = testOptions(backend, { accessControl: true }, this.log);
      const server = await startHttpServer({ ...options, listenAddresses: ["127.0.0.1:0"] });
      this.ports[name] = Number(this.#scope.use(server).addresses[0]?.split(":").at(-1));
    }
  }

  async #writeFirstRows(): Promise<void> {
    await this.write("kv/first", 1);
    await this.write("catalog/register", {
      Node: "n",
      Address: "127.0.0.1",
      Service: { Service: "web", Tags: ["a"], Connect: { Native: true } },
      Check: { CheckID: "c", Name: "c", ServiceID: "web", Status: "passing" },
    });
    await this.write("session/create", { Node: "n", NodeChecks: [] });
    await this.write("query", { Name: "web", Service: { Service: "web" } }, "POST");
    await this.write("config", { Kind: "service-defaults", Name: "web" });
    await this.write("acl/create", { Name: "legacy", Type: "client" });
    await this.write("acl/role", { Name: "role" });
    const { publicKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
    const Config = { JWTValidationPubKeys: [publicKey.export({ type: "spki", format: "pem" })] };
    await this.write("acl/auth-method", { Name: "jwt", Type: "jwt", Config });
    await this.write("acl/binding-rule", { AuthMethod: "jwt", BindType: "role", BindName: "role" });
  }

  #copyRows(): void {
    const { tables } = this.servers.leader.state;
    const { counter } = this;
    const first = <Row>(tree: { valuesUnder(prefix: string): Row[] }, prefix = ""): Row =>
      tree.valuesUnder(prefix)[0] ?? assert.fail("the table is empty");
    for (const at of range(KEYS)) this.putKey(keyName(at), "v");
    const [node, service] = [first(tables.nodes.rows, "n"), first(tables.services.rows, "n")];
    const [check, session] = [first(tables.checks.rows, "n"), first(tables.sessions.rows)];
    const [query, entry] = [first(tables.queries.rows), first(tables.objects.rows.configEntries)];
    const coord = (at: number) => ({ vec: [at % 7], error: 1, adjustment: 0, height: 0 });
    tables.coordinates.put({ node: "n", segment: "", coord: coord(0) });
    for (const at of range(ROWS)) {
      const name = `n${at}`;
      tables.nodes.put(counter.observe({ ...node, node: name }, "address"));
      tables.services.put(counter.observe({ ...service, node: name }, "tags"));
      tables.checks.put(counter.observe({ ...check, node: name }, "output"));
      tables.coordinates.put(
        counter.observe({ node: name, segment: "", coord: coord(at) }, "coord"),
      );
      tables.sessions.put(counter.observe({ ...session, id: uuid(at) }, "name"));
      tables.queries.put(counter.observe({ ...query, id: uuid(at), name }, "dns"));
      const id = getConfigEntryId(entry.kind, name);
      tables.objects.put("configEntries", counter.observe({ ...entry, id, name }, "createIndex"));
    }
    for (const table of [
      "aclTokens",
      "aclPolicies",
      "aclRoles",
      "aclAuthMethods",
      "aclBindingRules",
    ] as const)
      this.#copyAclRow(table);
  }

  #copyAclRow(table: AclTable): void {
    const { objects } = this.servers.leader.state.tables;
    const rows: readonly AclRows[AclTable][] = objects.rows[table].valuesUnder("");
    const row =
      rows.find((one) => !("legacyType" in one) || one.legacyType !== "") ?? assert.fail();
    for (const at of range(ROWS)) {
      const names = "secretId" in row ? { secretId: uuid(at) } : { name: `n${at}` };
      objects.put(table, this.counter.observe({ ...row, ...names, id: uuid(at) }, "createIndex"));
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#scope[Symbol.asyncDispose]();
  }
}
