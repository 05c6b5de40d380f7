import assert from "node:assert/strict";
import { before, describe, it, type TestContext } from "node:test";
import { isDeepStrictEqual } from "node:util";
import { resolveRequestTarget } from "../../../../../src/api/consul/resolve.ts";
import type { Route } from "../../../../../src/api/consul/route.ts";
import { HTTP_API_ROUTES } from "../../../../../src/api/consul/routes/index.ts";
import { RouteTable } from "../../../../../src/api/consul/table.ts";
import { type MethodName, RPC_METHODS } from "../../../../../src/model/index.ts";
import { AclEnforcer } from "../../../../../src/server/access/access.ts";
import { METHOD_ACL_CHECKS } from "../../../../../src/server/access/method-checks.ts";
import { PageScan } from "../../../../../src/server/state/index.ts";
import { ChangeMirror } from "../../../../support/change-mirror.ts";
import { until } from "../../../../support/until.ts";
import { agent, json, ROOT, send, useAclAgent } from "../../../api/consul/acl-agent.ts";
import { CHANGE_STREAMS, OTHER_METHODS, SAMPLES, UNRELATED_ROUTES } from "./samples.ts";
import { createReader, EDITS, getOtherTeam, Site, TEAMS } from "./site.ts";

const ROUTES = new RouteTable(HTTP_API_ROUTES);
/** Query parameters that select another way to the same result, on each route that has them. */
const VARIANTS = {
  stale: "stale",
  consistent: "consistent",
  cached: "cached",
  index: "index=1&wait=1ms",
};

function findRoute(sample: string): Route {
  const [target, body] = sample.split(" ");
  const found = resolveRequestTarget(`/v1/${target}`, ROUTES);
  assert.ok(found.kind === "endpoint", sample);
  return found.endpoint.byMethod.get(body ? "PUT" : "GET") ?? assert.fail(sample);
}

const accepts = ({ parameters }: Route, name: string): boolean =>
  parameters.some((parameter) => parameter.name === name);

/** Reports whether a method returns all or nothing, as `operator:read` decides. */
const needsGlobalRule = (method: MethodName): boolean =>
  METHOD_ACL_CHECKS[method] === METHOD_ACL_CHECKS["Operator.Usage"];

function request(sample: string, token: string, query = "") {
  const [target = "", body] = sample.split(" ");
  const suffix = query && `${target.includes("?") ? "&" : "?"}${query}`;
  return send(`${body ? "PUT" : "GET"} ${target}${suffix}`, body && JSON.parse(body), token);
}

/** Returns a response's data, or `null` if it is denied or finds nothing. */
async function read(sample: string, token: string, query = "") {
  const { status, text } = await request(sample, token, query);
  if (status === 403 || status === 404) return null;
  // The agent's health routes report a warning as 429.
  assert.ok(status === 200 || status === 429, `${sample} ${query}: ${status} ${text}`);
  return JSON.parse(text, (name, value) => (name === "ConsistencyLevel" ? undefined : value));
}

const mentions = (data: unknown, team: string): boolean => JSON.stringify(data).includes(team);

/** Collects the data of a stream's events until the test ends. */
async function follow(t: TestContext, target: string, token: string) {
  const stream = await agent.client({ token }).open("GET", `/v1/${target}`);
  t.after(() => void stream.destroy());
  let text = "";
  stream.setEncoding("utf8").on("data", (chunk: string) => {
    text += chunk;
  });
  assert.equal(stream.statusCode, 200, target);
  return (only?: string) =>
    [...text.matchAll(/^event: (.*)\ndata: (.*)\n/gm)].flatMap(([, name, data = ""]) =>
      (only ?? name) === name ? JSON.parse(data) : [],
    );
}

function connect(t: TestContext, mirror: ChangeMirror, token: string): void {
  const [host, port] = agent.httpAddress.split(":");
  void mirror.connect({ host, port }, token);
  t.after(() => mirror.disconnect());
}

async function waitForMatch(sample: string, token: string, get: () => unknown): Promise<void> {
  await until(`the copy of ${sample} equals the plain read`, async () => {
    assert.deepEqual((await get()) ?? [], (await read(sample, token)) ?? []);
    return true;
  });
}

describe("the read paths of a restricted token [slow]", () => {
  const site = new Site();
  const tokens = { amber: "", cobalt: "" };
  const listSamples = (parameter?: string): readonly string[] => {
    const all = new Set(TEAMS.flatMap((team) => SAMPLES.map((each) => site.expand(each, team))));
    return [...all].filter((each) => !parameter || accepts(findRoute(each), parameter));
  };

  useAclAgent({ token_ttl: "200ms" });
  before(async () => {
    for (const team of TEAMS) tokens[team] = (await createReader(team)).secret;
    await site.create();
    for (const team of TEAMS) {
      await until("the coordinate is stored", () => read(`coordinate/node/${team}`, ROOT));
      await until("the check's update is stored", async () =>
        mentions(await read(`health/checks/${team}-local`, ROOT), "warning"),
      );
    }
  });

  it("show each team its own objects, and none of the other's", async () => {
    for (const sample of SAMPLES)
      for (const team of TEAMS) {
        const target = site.expand(sample, team);
        const own = await read(target, tokens[team]);
        const foreign = await read(target, tokens[getOtherTeam(team)]);
        if (target === sample) assert.ok(mentions(own, team), `${target} hides ${team}`);
        assert.notDeepEqual(own, foreign, target);
        assert.ok(!mentions(foreign, team), `${target} shows ${JSON.stringify(foreign)}`);
      }
  });

  it("have a sample for each route that does not deny the token", async () => {
    const streams = ["watch", ...Object.keys(CHANGE_STREAMS).map((path) => `changes/${path}`)];
    const sampled = new Set([...listSamples(), ...streams].map(findRoute));
    const answering: string[] = [];
    for (const route of HTTP_API_ROUTES) {
      if (sampled.has(route) || (route.method !== "GET" && !accepts(route, "stale"))) continue;
      const target = `..${route.path.replace(/\*\w+/, crypto.randomUUID())}`;
      const { status, text } = await send(`${route.method} ${target}`, undefined, tokens.amber);
      assert.doesNotMatch(text, /amber|cobalt/, `${route.path} needs a sample`);
      if (status !== 403) answering.push(route.path);
    }
    assert.deepEqual(answering.sort(), UNRELATED_ROUTES.toSorted());
  });

  it("reach each RPC method that reads, unless it is listed with a reason", async (t) => {
    const guard = t.mock.method(AclEnforcer.prototype, "guard");
    const call = t.mock.method(AclEnforcer.prototype, "call");
    for (const sample of listSamples()) await read(sample, tokens.amber);
    await follow(t, "changes/kv/", tokens.amber);
    const covered = new Set(Object.values(OTHER_METHODS).flat());
    for (const {
      arguments: [method, sent],
    } of [...guard.mock.calls, ...call.mock.calls])
      if (mentions(Reflect.get(sent ?? {}, "options") ?? {}, tokens.amber)) covered.add(method);
    const methods = Object.keys(RPC_METHODS) as MethodName[];
    const missing = methods.filter(
      (name) => RPC_METHODS[name].isReadOnly && !covered.has(name) && !needsGlobalRule(name),
    );
    assert.deepEqual(missing, []);
  });

  for (const [parameter, query] of Object.entries(VARIANTS))
    it(`equal the plain read with ?${query}, after other tokens have asked`, async () => {
      const samples = listSamples(parameter);
      assert.notEqual(samples.length, 0);
      for (const sample of samples) {
        await read(sample, ROOT, query);
        for (const token of Object.values(tokens))
          assert.deepEqual(await read(sample, token, query), await read(sample, token), sample);
      }
    });

  it("equal the plain read if the server sends one row per page", async (t) => {
    const readAll = async () => {
      const results = new Map<string, unknown>();
      for (const sample of listSamples("stale"))
        for (const team of TEAMS)
          results.set(`${team} ${sample}`, await read(sample, tokens[team]));
      return results;
    };
    const plain = await readAll();
    const { probe, page } = PageScan;
    t.mock.method(PageScan, "probe", () => probe(0));
    const pages = t.mock.method(PageScan, "page", (from: string) => page(from, 1));
    // A write clears the server's read cache.
    await json("PUT acl/token", {});
    assert.deepEqual(await readAll(), plain);
    assert.ok(pages.mock.callCount() > plain.size);
  });

  it("equal the plain read if the client asks for one row per page", async () => {
    const lists = listSamples("after").filter((each) => !/^agent\/journal|^kv\/\w+$/.test(each));
    for (const sample of lists)
      for (const team of TEAMS) {
        const rows: unknown[] = [];
        for (let after: string | null = ""; after !== null; ) {
          const page = await request(sample, tokens[team], `limit=1&after=${after}`);
          assert.ok(!mentions([...page.headers], getOtherTeam(team)), sample);
          rows.push(...JSON.parse(page.text));
          after = page.headers.get("X-Kvorum-Next");
        }
        assert.deepEqual(rows, await read(sample, tokens[team]), sample);
      }
  });

  for (const edit of EDITS) {
    it(`keep change streams equal to the plain read when the ${edit} is edited`, async (t) => {
      const { secret, switchTeam } = await createReader("amber");
      const streams = Object.entries(CHANGE_STREAMS).flatMap(([path, plain]) =>
        [false, true].map((resumes) => ({ mirror: new ChangeMirror(path), plain, resumes })),
      );
      const compare = async (hidden: string): Promise<void> => {
        for (const { mirror, plain } of streams) {
          await until("the stream is synced", () => mirror.isSynced);
          await waitForMatch(plain, secret, () => mirror.list);
          assert.ok(!mentions(mirror.changes.splice(0), hidden), plain);
        }
      };
      // Streams of one subject share a feed, which must not cross tokens.
      for (const path of Object.keys(CHANGE_STREAMS)) await follow(t, `changes/${path}`, ROOT);
      for (const { mirror } of streams) connect(t, mirror, secret);
      await compare("cobalt");
      await site.change();
      await compare("cobalt");
      for (const { mirror, resumes } of streams) if (resumes) mirror.disconnect();
      await switchTeam(edit);
      for (const { mirror, resumes } of streams) if (resumes) connect(t, mirror, secret);
      await compare("cobalt");
      await site.change();
      await compare("amber");
    });

    it(`show the past and the caches with the new permissions when the ${edit} is edited`, async () => {
      const { secret, switchTeam } = await createReader("amber");
      const index = (await request("kv/?keys", ROOT)).headers.get("X-Consul-Index");
      const selections = ["recent/?recurse", "kept/?recurse"];
      const past = await Promise.all(selections.map((each) => read(`kv/${each}`, tokens.cobalt)));
      await site.change();
      for (const sample of listSamples("cached")) await read(sample, secret, "cached");
      await switchTeam(edit);
      for (const [at, each] of selections.entries())
        assert.deepEqual(await read(`kv-history/entries/${each}`, secret, `at=${index}`), past[at]);
      for (const sample of listSamples("cached"))
        await waitForMatch(sample, tokens.cobalt, () => read(sample, secret, "cached"));
      for (const sample of listSamples())
        assert.ok(!mentions(await read(sample, secret), "amber"), sample);
    });
  }

  it("give watches each change with the permissions of that moment", async (t) => {
    const { secret, switchTeam } = await createReader("amber");
    const unwatchable = / |^event\/|\/execute|\/explain/;
    const samples = listSamples("index").filter((sample) => !unwatchable.test(sample));
    const query = new URLSearchParams(samples.map((sample): [string, string] => ["on", sample]));
    const listEvents = await follow(t, `watch?${query}`, secret);
    const findLast = (sample: string) => listEvents().findLast(({ Watch }) => Watch === sample);
    const getBody = (sample: string) =>
      findLast(sample).Status === 200 ? findLast(sample).Body : null;
    for (const sample of samples) await waitForMatch(sample, secret, () => getBody(sample));
    const ended = listEvents("refused").map(({ Watch }) => Watch);
    const open = samples.filter((sample) => !ended.includes(sample));
    const earlier = await Promise.all(open.map((sample) => read(sample, ROOT)));
    await switchTeam("policy");
    const count = listEvents().length;
    await site.change();
    for (const [at, sample] of open.entries())
      if (!isDeepStrictEqual(await read(sample, ROOT), earlier[at]))
        await waitForMatch(sample, secret, () => getBody(sample));
    const changes = listEvents()
      .slice(count)
      .filter(({ Status }) => Status === 200);
    assert.notEqual(changes.length, 0);
    assert.deepEqual(
      changes.filter(({ Body }) => mentions(Body, "amber")),
      [],
    );
  });

  it("give a follower of the journal each event with the permissions of that moment", async (t) => {
    const { secret, switchTeam } = await createReader("amber");
    const { ID } = (await read("agent/journal?kind=key", ROOT)).at(-1);
    const sample = `agent/journal?kind=key&after=${ID}`;
    const listEvents = await follow(t, `${sample}&follow`, secret);
    await switchTeam("policy");
    await site.change();
    await waitForMatch(sample, tokens.cobalt, listEvents);
  });

  it("do not name the hidden keys whose history was purged", async () => {
    const index = (await request("kv/?keys", ROOT)).headers.get("X-Consul-Index");
    for (const prefix of ["recent/", "kept/"]) {
      for (const keys of ["a", "?recurse"])
        await json(`DELETE kv-history/versions/${prefix}é-cobalt/${keys}`);
      const entries = `kv-history/entries/${prefix}?recurse&at=${index}`;
      for (const sample of [entries, `kv-history/versions/${prefix}?recurse`]) {
        assert.match((await request(sample, tokens.cobalt)).text, /cobalt/);
        assert.doesNotMatch((await request(sample, tokens.amber)).text, /cobalt/);
      }
      const rows: { PurgedBase64?: string }[] = await read(entries, tokens.amber, "partial");
      assert.deepEqual(
        rows.flatMap((row) => row.PurgedBase64 ?? []),
        [],
      );
      for (const guess of ["é-cob", "é-cobalt/a", "é-other"]) {
        const sample = `kv-history/entries/${prefix}${guess}?recurse&at=${index}`;
        assert.deepEqual(await read(sample, tokens.amber), []);
      }
    }
  });
});
