import assert from "node:assert/strict";
import { after, before, describe, it, mock } from "node:test";
import { getListVersion, hashRow } from "../../../../../src/lib/platform/index.ts";
import { LayeredAuthorizer } from "../../../../../src/model/acl/authorizer.ts";
import type { ListMethodName, ReadOptions } from "../../../../../src/model/index.ts";
import { SimRandom } from "../../../../sim/engine/random.ts";
import { until } from "../../../../support/until.ts";
import { LIST_SAMPLES, ListAgent, ListSite, ROOT, ROWS, readWhole } from "./list-site.ts";

const SAMPLES = Object.entries(LIST_SAMPLES).flatMap(([method, requests]) =>
  requests.map((fields) => ({ method: method as ListMethodName, fields })),
);
const HEALTH = "Health.ServiceNodes";
const WEB = LIST_SAMPLES[HEALTH][0] ?? assert.fail();

/** Drops the undefined members, which only some encodings keep. */
const toPlain = (value: unknown): unknown => JSON.parse(JSON.stringify(value));

describe("a list that an agent holds [slow]", () => {
  let site: ListSite;
  before(async () => {
    site = await ListSite.start();
  });
  after(() => site[Symbol.asyncDispose]());

  /** Reads through the agent, and compares the result with a full read. */
  async function expectFullRead(
    agent: ListAgent,
    options: Partial<ReadOptions> = {},
    { method, fields }: (typeof SAMPLES)[number] = { method: HEALTH, fields: WEB },
  ): Promise<number> {
    const shown = await agent.read(method, fields, options);
    const full = await readWhole(site.follower, method, fields, { ...options, minIndex: 0 });
    const summarize = ({ value, meta }: typeof full) => [value, meta.index, meta.filteredByAcls];
    assert.deepEqual(summarize(shown), summarize(full), method);
    return shown.meta.index;
  }

  for (const sample of SAMPLES)
    it(`gets only the changed rows of ${sample.method} ${JSON.stringify(sample.fields)}`, async () => {
      const random = new SimRandom(1, JSON.stringify(sample));
      using agent = new ListAgent(site.follower);
      const tokens = [ROOT, (await site.createToken("29")).token];
      for (let round = 0; round < 6; round++) {
        for (const token of tokens) await expectFullRead(agent, { token }, sample);
        const rows = agent.exchanges.map((exchange) => exchange.rows ?? 0);
        // The first version was listed before the server began to record versions.
        const expected = ["listing,listing", "unknown-version,edits,unknown-version,edits"][round];
        if (round > 0) assert.ok(Math.max(...rows) <= 6, `${rows} rows`);
        const outcomes = agent.takeOutcomes();
        if (expected === undefined) assert.match(outcomes, /^edits,(unknown-version,)?edits$/);
        else assert.equal(outcomes, expected);
        await site.remove(random.int(ROWS));
        await site.set(ROWS + random.int(1e6), 290 + round, random.int(ROWS));
      }
    });

  it("equals a full read with a filter expression, which does not reveal hidden rows", async () => {
    using agent = new ListAgent(site.follower);
    const { token } = await site.createToken("29");
    for (const at of [5, 250, 291, 6]) {
      for (const filter of ["Service.Port != 5", 'Node.Node matches "^n[1-8][0-8]"'])
        await expectFullRead(agent, { token, filter });
      await site.set(at);
    }
    assert.equal(agent.exchanges.at(-1)?.outcome, "edits");
  });

  it("follows the token's permissions in both directions, and ends with the token", async () => {
    using agent = new ListAgent(site.follower);
    const { token, hide, revoke } = await site.createToken("none");
    for (const digits of ["none", "1", "2", "none"]) {
      await hide(digits);
      await expectFullRead(agent, { token });
    }
    const minIndex = await expectFullRead(agent, { token });
    const woken = assert.rejects(agent.read(HEALTH, WEB, { token, minIndex }), /ACL not found/);
    await revoke();
    await site.set(1);
    await woken;
  });

  it("does not confirm a guessed version that has hidden rows", async () => {
    const { token } = await site.createToken("29");
    const rows = (await readWhole(site.follower, HEALTH, WEB)).value as object[];
    const held = { version: getListVersion(rows.map((row) => hashRow(row).hash).join("")) };
    const getEdits = async (secret: string) =>
      (await readWhole(site.follower, HEALTH, WEB, { token: secret, held })).meta.changes?.edits;
    assert.deepEqual([await getEdits(ROOT), await getEdits(token)], [[], undefined]);
  });

  it("resumes on a server that has never seen its version", async () => {
    using agent = new ListAgent(site.follower);
    const fields = { ...WEB, service: "WEB" };
    const sample = { method: HEALTH, fields } as const;
    const minIndex = await expectFullRead(agent, {}, sample);
    await expectFullRead(agent, {}, sample);
    await site.set(7, 8);
    const { lastIndex } = site.servers.leader.state;
    await until("the follower has it", () =>
      site.servers.followers.every(({ state }) => state.lastIndex >= lastIndex),
    );
    agent.exchanges.length = 0;
    const { value } = await agent.read(HEALTH, fields, { consistency: "stale", minIndex });
    assert.deepEqual(
      toPlain(value),
      toPlain((await readWhole(site.follower, HEALTH, fields)).value),
    );
    assert.equal(agent.exchanges.at(-1)?.rows, 2);
  });

  it("gets a difference of several pages", async () => {
    using agent = new ListAgent(site.follower);
    await expectFullRead(agent);
    for (let first = 0; first < 200; first += 10)
      await site.set(...Array.from({ length: 10 }, (_, at) => first + at));
    await expectFullRead(agent);
    const { outcome, rows = 0 } = agent.exchanges.at(-1) ?? assert.fail();
    assert.ok(outcome === "edits" && rows < 200, `${outcome} with ${rows} rows in the first page`);
  });

  it("checks only the changed rows against each token's ACLs", async () => {
    using agent = new ListAgent(site.servers.leader.backend);
    const tokens = [(await site.createToken("none")).token, (await site.createToken("2")).token];
    const readAll = () => Promise.all(tokens.map((token) => agent.read(HEALTH, WEB, { token })));
    await readAll();
    await readAll();
    await site.set(11);
    const allows = mock.method(LayeredAuthorizer.prototype, "allows");
    await readAll().finally(() => allows.mock.restore());
    const checks = allows.mock.callCount();
    assert.ok(checks > 0 && checks <= 8 * tokens.length, `${checks} checks`);
  });

  it("is not needed for a reverse lookup, which reads the owners of one address", async () => {
    const Service = { Service: "v6", Address: "2001:0db8::1" };
    await site.send("PUT", "catalog/register", { Node: "v6", Address: "::ffff:10.1.2.3", Service });
    const count = async (method: ListMethodName, address: string) => {
      const { value } = await readWhole(site.follower, method, {
        ...LIST_SAMPLES[method][0],
        address,
      });
      return (value as unknown[]).length;
    };
    const counts = async () => [
      await count("Catalog.Nodes", "10.1.2.3"),
      await count("Internal.Services", "2001:db8::1"),
      await count("Internal.Services", "10.1.2.3"),
    ];
    assert.deepEqual(await counts(), [1, 1, 0]);
    await site.send("PUT", "catalog/deregister", { Node: "v6" });
    assert.deepEqual(await counts(), [0, 0, 0]);
  });

  it("wakes all callers of a question with two requests", async () => {
    using agent = new ListAgent(site.follower);
    const minIndex = await expectFullRead(agent);
    await expectFullRead(agent);
    agent.exchanges.length = 0;
    const callers = Array.from({ length: 20 }, () => agent.read(HEALTH, WEB, { minIndex }));
    await site.set(12);
    const { value } = await readWhole(site.follower, HEALTH, WEB);
    for (const response of await Promise.all(callers)) assert.deepEqual(response.value, value);
    assert.equal(agent.takeOutcomes(), "edits,edits");
  });
});
