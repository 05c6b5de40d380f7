import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { JsonObject } from "../../../../src/lib/util/json.ts";
import { TestLog } from "../../api/consul/scripted-backend.ts";
import { SteppedClock } from "./stepped-clock.ts";
import { type AgentFixture, check, type OneNodeCatalog, startAgent } from "./support.ts";

const HTTP = { http: "http://web/", interval: "30s" };
const RESPONSE_DELAY_MS = 5_000;

/** Starts an agent with the service `web`, which responds slowly with `status`. */
function start(status: number, own: JsonObject, catalog?: OneNodeCatalog): Promise<AgentFixture> {
  const clock = new SteppedClock();
  const services = [
    { name: "web", check: own },
    { name: "proxy", check: { alias_service: "web" } },
  ];
  return startAgent({
    ...(catalog && { catalog }),
    clock,
    definitions: { services, checks: [] },
    web: () => new Promise((resolve) => clock.after(RESPONSE_DELAY_MS, () => resolve({ status }))),
  });
}

/** Runs an agent until its checks have settled, stops it, and returns the catalog. */
async function runAndStop(status: number, own: JsonObject): Promise<OneNodeCatalog> {
  const { agent, catalog, clock } = await start(status, own);
  await clock.pass(100_000);
  if ("ttl" in own) await agent.report("service:web", "passing", "");
  await clock.pass(0);
  await agent[Symbol.asyncDispose]();
  catalog.writes.length = 0;
  return catalog;
}

function getStatuses({ checks }: OneNodeCatalog): readonly (string | undefined)[] {
  return ["service:web", "service:proxy"].map((id) => checks.get(id)?.status);
}

describe("checks after a restart of the agent", () => {
  for (const threshold of [1, 3])
    it(`keeps an instance and its alias passing with a success threshold of ${threshold}`, async () => {
      const own = { ...HTTP, success_before_passing: threshold };
      const { catalog, clock } = await start(200, own, await runAndStop(200, own));
      await clock.pass(100_000);
      assert.deepEqual(getStatuses(catalog), ["passing", "passing"]);
      assert.doesNotMatch(catalog.writes.join(), /critical/);
    });

  it("reports an instance that died during the restart after its first run", async () => {
    const { catalog, clock } = await start(500, HTTP, await runAndStop(200, HTTP));
    await clock.pass(RESPONSE_DELAY_MS);
    assert.deepEqual(getStatuses(catalog), ["critical", "critical"]);
  });

  it("keeps a dead instance critical although its initial status is passing", async () => {
    const own = { ...HTTP, status: "passing" };
    const { catalog, clock } = await start(500, own, await runAndStop(500, own));
    await clock.pass(100_000);
    assert.doesNotMatch(catalog.writes.join(), /web=passing/);
  });

  it("keeps the instances of a failed node critical until they pass", async () => {
    const catalog = await runAndStop(200, HTTP);
    const [row] = catalog.checks.values();
    assert(row);
    const checkId = "serfHealth";
    catalog.checks.set(checkId, { ...row, checkId, serviceId: "", status: "critical" });
    const { clock } = await start(200, HTTP, catalog);
    assert.deepEqual(getStatuses(catalog), ["critical", "critical"]);
    await clock.pass(RESPONSE_DELAY_MS);
    assert.deepEqual(getStatuses(catalog), ["passing", "passing"]);
  });

  it("reports a TTL check without a valid update as critical", async () => {
    const own = { ttl: "30s" };
    const { catalog } = await start(200, own, await runAndStop(200, own));
    assert.deepEqual(getStatuses(catalog), ["critical", "critical"]);
  });
});

describe("a new check", () => {
  const definition = check({ name: "web", http: "http://web/", intervalMs: 30_000 });

  it("runs at each registration until it passes", async () => {
    let runs = 0;
    const web = async () => ({ status: ++runs === 1 ? 500 : 200 });
    const { agent, clock } = await startAgent({ web, int: (below) => Math.floor(below / 2) });
    for (const expected of [1, 2, 2]) {
      await agent.registerCheck(definition);
      await clock.pass(0);
      assert.equal(runs, expected);
    }
  });

  it("logs its first failure and each change of status with the output", async () => {
    const lines: string[] = [];
    const record = (...line: unknown[]): void => void lines.push(JSON.stringify(line));
    const logger = { ...new TestLog().logger, info: record, warn: record };
    const statuses = [500, 500, 200, 200, 503];
    const web = async () => ({ status: statuses.shift() ?? 503 });
    const { agent, clock } = await startAgent({ logger, web });
    await agent.registerCheck(definition);
    await clock.pass(200_000);
    const changes = lines.filter((line) => line.includes("Check is now"));
    assert.equal(changes.length, 3);
    assert.match(changes.join(), /critical.*500.*passing.*200.*critical.*503/s);
  });
});
