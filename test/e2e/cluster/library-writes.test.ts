import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { describe, it } from "node:test";
import { promisify } from "node:util";
import { Client } from "../../../src/index.ts";
import { Cluster } from "../../support/cluster.ts";
import { PROGRAM } from "../../support/programs.ts";
import type { ServerProcess } from "../../support/server-process.ts";
import { until } from "../../support/until.ts";

const WRITERS = 18;
const OPTIONS = { timeoutMs: 120_000 };

async function connect(...servers: readonly ServerProcess[]): Promise<Client> {
  const [address = "", ...fallbackAddresses] = servers.map((server) => `${server.address}:8500`);
  const client = new Client({ address, fallbackAddresses });
  await until("the cluster honors keys", async () => {
    const { body } = await client.ask("GET", "/v1/status/idempotency");
    return JSON.parse(body.toString()).WindowSeconds > 0;
  });
  await client.catalog.register({ Node: "owner", Address: "192.0.2.1" });
  return client;
}

/** Causes each fault under writes that would fail, or leave an extra session, if applied twice. */
async function checkWritesDuring(client: Client, faults: readonly (() => Promise<void>)[]) {
  const sessions: string[] = [];
  const writes = [
    (key: string) => client.kv.put(key, "", { cas: 0 }, OPTIONS),
    async (key: string) =>
      (await client.transaction([{ verb: "cas", key, value: "", index: 0 }], OPTIONS)).committed,
    async () =>
      sessions.push(await client.sessions.create({ Node: "owner", NodeChecks: [] }, OPTIONS)),
  ];
  let count = 0;
  let isDone = false;
  const writers = Array.from({ length: WRITERS }, async (_, writer) => {
    while (!isDone) assert.ok(await writes[writer % writes.length]?.(`keys/${count++}`));
  });
  const causeFaults = async (): Promise<void> => {
    for (const fault of faults) {
      const goal = count + 5 * WRITERS;
      await until("writes succeed", () => isDone || count > goal);
      if (!isDone) await fault();
    }
    isDone = true;
  };
  await Promise.all([...writers, causeFaults()]).finally(() => {
    isDone = true;
  });
  const stored = (await client.sessions.list()).value.map(({ ID }) => ID);
  assert.deepEqual(stored.sort(), sessions.sort());
  assert.equal((await client.kv.keys("keys/", "")).value.length, count - sessions.length);
}

describe("writes with idempotency keys", () => {
  it("take effect once on the next agent when the library's agent is killed", async () => {
    await using cluster = await Cluster.form({ servers: 3 });
    const leader = await cluster.leader();
    using client = await connect(leader, ...(await cluster.followers()));
    await checkWritesDuring(client, [() => leader.kill()]);
  });

  it("take effect once when the library's only agent is killed and restarts", async () => {
    await using cluster = await Cluster.form({ servers: 1 });
    const server = await cluster.leader();
    using client = await connect(server);
    const restart = async (): Promise<void> => {
      await server.kill();
      server.start(["-bootstrap"]);
    };
    await checkWritesDuring(client, [restart, restart, restart]);
  });

  it("are not applied again when the caller repeats its own key", async () => {
    await using cluster = await Cluster.form({ servers: 1 });
    const server = await cluster.leader();
    using client = await connect(server);
    const flags = [`-http-addr=${server.address}:8500`, "-idempotency-key=a", "-expires-after=1h"];
    const put = (value: string) =>
      promisify(execFile)(PROGRAM, ["kv", "put", ...flags, "k", value]);
    await put("first");
    await client.kv.put("k", "second");
    await put("first");
    await assert.rejects(put("other"), /422/);
    assert.equal((await client.kv.get("k")).value?.value.toString(), "second");
    const create = () =>
      client.sessions.create({ Node: "owner", NodeChecks: [] }, { idempotencyKey: "b" });
    assert.equal(await create(), await create());
  });
});
