import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { inspect } from "node:util";
import * as library from "../../../src/index.ts";
import { until } from "../../support/until.ts";

const TOKEN = "0f0f0f0f-0000-4000-8000-000000000001";
const PASSWORD = "user:hunter2";
const GOSSIP_KEY = Buffer.alloc(32, 7).toString("base64");
const TLS = { authorities: [], key: Buffer.from([201, 202, 203]) };
const SECRETS = [TOKEN, PASSWORD, btoa(PASSWORD), GOSSIP_KEY, "c9 ca cb", "201,202,203"];

function assertHidesSecrets(name: string, value: unknown): void {
  const printed = inspect(value, { depth: null, showHidden: true, getters: true });
  const text = printed + JSON.stringify(value);
  for (const secret of SECRETS) assert(!text.includes(secret), `${name} reveals ${secret}`);
}

describe("the library's objects", () => {
  let config: library.AgentConfig;
  let agent: library.Agent;
  let client: library.Client;
  before(async () => {
    const acl = { enabled: true, default_policy: "deny", tokens: { master: TOKEN, agent: TOKEN } };
    config = await library.loadConfig({ dev: true, settings: { acl, encrypt: GOSSIP_KEY } });
    agent = await library.startAgent({ config });
    client = agent.client({ token: TOKEN, auth: PASSWORD, tls: TLS });
    await until("the token exists", () => client.kv.put("key", "value"));
  });
  after(() => agent[Symbol.asyncDispose]());

  it("keep the token in options that are passed on as JSON", () => {
    const options = library.clientOptionsOf({ CONSUL_HTTP_TOKEN: TOKEN });
    assert.deepEqual(JSON.parse(JSON.stringify(options)), { token: TOKEN });
  });

  it("hide credentials in the result of every export", async () => {
    const canceled = { query: { token: TOKEN }, signal: AbortSignal.abort() };
    const results: Record<keyof typeof library, unknown> = {
      Client: client,
      startAgent: agent,
      loadConfig: config,
      clientOptionsOf: inspect(
        library.clientOptionsOf({ CONSUL_HTTP_TOKEN: TOKEN, CONSUL_HTTP_AUTH: PASSWORD }),
      ),
      TransportError: await client.call("GET", "/", canceled).catch((error) => error),
      StatusError: await client.ask("GET", "/v1/kv/none").catch((error) => error),
      KvorumError: await client.lock("key").catch((error) => error),
    };
    for (const [name, result] of Object.entries(results)) assertHidesSecrets(name, result);
  });

  it("hide credentials in the result of every member of a client", async () => {
    const path = "/v1/kv/key";
    await using lock = await client.lock("lock");
    await using elect = await client.elect("election");
    await using register = await client.register({ Name: "web" });
    await using resolve = await client.resolve("web");
    await using mirror = await client.mirror("key");
    await client.kv.put("app", "{}");
    await using mirrorSettings = await client.mirrorSettings("app", (document) => document);
    await using tryLock = await client.tryLock("tried");
    // The compiler reports a member that is missing here.
    const results: Record<keyof library.Client & string, unknown> = {
      ...client,
      ...{ lock, elect, register, resolve, mirror, mirrorSettings, tryLock },
      readQuery: client.readQuery,
      withToken: client.withToken(TOKEN),
      call: await client.call("GET", path),
      ask: await client.ask("GET", path),
      json: await client.json("GET", path),
      open: (await client.open("GET", path)).resume(),
      stream: client.stream(path),
      proclaim: await client.proclaim(elect, "value"),
      update: await client.update((keys) => keys),
      transaction: await client.transaction([{ verb: "delete", key: "none" }]),
      listWatchers: await client.listWatchers(""),
      watch: client.watch({ type: "nodes" }),
      watchKey: client.watchKey("key"),
      watchPrefix: client.watchPrefix("key"),
      watchKeyChanges: client.watchKeyChanges("key"),
      watchServiceChanges: client.watchServiceChanges("web"),
      watchLeader: client.watchLeader("election"),
    };
    for (const [name, result] of Object.entries(results)) assertHidesSecrets(name, result);
  });

  for (const name of "options agent catalog health sessions events status workloads".split(" "))
    it(`let a subclass define its own method or field named ${name}`, async () => {
      class WithMethod extends library.Client {}
      Object.assign(WithMethod.prototype, { [name]: () => "own" });
      const options = { address: agent.httpAddress, token: TOKEN };
      using withMethod = new WithMethod(options);
      using withField = Object.assign(new library.Client(options), { [name]: () => "own" });
      for (const each of [withMethod, withField]) {
        assert.equal(Reflect.get(each, name)(), "own");
        using copy = each.withToken(TOKEN);
        assert.deepEqual(copy.endpoint, client.endpoint);
        await using _registration = await each.register({ Name: name });
        await using _resolver = await each.resolve(name);
      }
    });

  it("let a subclass read the client's options", () => {
    class Subclass extends library.Client {
      readonly copy = { ...this.options };
    }
    assert.deepEqual(new Subclass({ token: TOKEN }).copy, { token: TOKEN });
  });

  it("use the token that a subclass assigns to its options", async () => {
    class Rotating extends library.Client {
      rotate = (token: string) => Object.assign(this.options, { token });
    }
    using rotating = new Rotating({ address: agent.httpAddress });
    await assert.rejects(rotating.kv.get("key"), { status: 403 });
    rotating.rotate(TOKEN);
    assert.equal((await rotating.kv.get("key")).value?.key, "key");
    assertHidesSecrets("the client", rotating);
  });

  it("accept numeric options as text", async () => {
    await using _first = await client.lock("slots", { limit: "2" as never });
    await using _second = await client.lock("slots", { limit: "2" as never });
    await using _service = await client.register({ Name: "text" }, { ttlMs: "9000" as never });
    assert(await client.kv.put("text", "", { cas: "0" }, { timeoutMs: "60000" as never }));
  });
});
