import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { describe, it, type TestContext } from "node:test";
import {
  applyTimingOverrides,
  buildClientTags,
  buildLanServerTags,
  buildWanServerTags,
  createLanMergeGuard,
  createWanMergeGuard,
  decodeUserEvent,
  encodeUserEvent,
  LAN_TIMING,
  parseServerTags,
  WAN_TIMING,
} from "../../../../src/cluster/gossip/index.ts";
import { freeLoopback } from "../../../support/addresses.ts";
import { cannotRun } from "../../../support/missing.ts";
import { createTempDirectory, removeDirectory } from "../../../support/processes.ts";
import { until } from "../../../support/until.ts";
import { CONSUL, ConsulAgent } from "../../../unit/cluster/gossip/support/consul-agent.ts";
import {
  getMemberStatus,
  startTestMember,
  type TestGossipMember,
} from "../../../unit/cluster/gossip/support/pools.ts";
import { SERF, SerfAgent } from "../../../unit/cluster/gossip/support/serf-agent.ts";

const FAILURE_TIMEOUT_MS = 60_000;
const KEY = Buffer.alloc(32, 3).toString("base64");

interface TestEnv {
  readonly net: string;
  readonly directory: string;
}

async function setUp(t: TestContext, what: string): Promise<TestEnv | undefined> {
  if (CONSUL === undefined) {
    cannotRun(t, `the real Consul 1.8.7, for ${what}`);
    return undefined;
  }
  const directory = createTempDirectory("consul");
  t.after(() => removeDirectory(directory));
  return { net: await freeLoopback(), directory };
}

/** Starts a Kvorum gossip member with a client agent's tags. */
function startClient(
  name: string,
  bind: string,
  settings: { readonly encrypt?: string; readonly datacenter?: string } = {},
): Promise<TestGossipMember> {
  const id = randomUUID();
  const datacenter = settings.datacenter ?? "dc1";
  const encryption =
    settings.encrypt === undefined
      ? {}
      : { encryption: { keys: [Buffer.from(settings.encrypt, "base64")] } };
  return startTestMember({
    name,
    bind,
    tags: buildClientTags({ datacenter, id }),
    guard: createLanMergeGuard({ datacenter, name, id }),
    ...encryption,
  });
}

describe("interoperability with a real Consul LAN pool", () => {
  it("Consul tracks a Kvorum client as alive, failed and left in its members and catalog", async (t) => {
    const at = await setUp(t, "mixed LAN pools");
    if (at === undefined) return;
    const { net, directory } = at;
    await using server = await ConsulAgent.start({
      name: "server",
      host: `${net}.1`,
      directory,
      args: ["-server", "-bootstrap-expect=1", `-encrypt=${KEY}`],
    });
    await using agent = await ConsulAgent.start({
      name: "agent",
      host: `${net}.2`,
      directory,
      args: [`-encrypt=${KEY}`, `-retry-join=${net}.1`],
    });
    let us = await startClient("us", `${net}.3:8301`, { encrypt: KEY });
    t.after(() => us[Symbol.asyncDispose]());

    assert.equal((await us.gossip.join([`${net}.1`])).joined, 1);
    await until(
      "Kvorum sees both Consul agents",
      () => getMemberStatus(us, "server") === "alive" && getMemberStatus(us, "agent") === "alive",
    );
    const info = parseServerTags(us.gossip.member("server") ?? assert.fail());
    assert.deepEqual(
      [info?.datacenter, info?.port, info?.build, info?.bootstrap],
      ["dc1", 8300, "1.8.7", true],
    );
    assert.equal(parseServerTags(us.gossip.member("agent") ?? assert.fail()), undefined);
    await until(
      "both Consul agents see Kvorum",
      async () =>
        (await server.statuses()).get("us") === 1 && (await agent.statuses()).get("us") === 1,
    );
    const health = async (): Promise<string | undefined> =>
      ((await server.get("/v1/health/node/us")) as { CheckID: string; Status: string }[])[0]
        ?.Status;
    await until(
      "Kvorum is in the catalog",
      async () => (await health()) === "passing",
      FAILURE_TIMEOUT_MS,
    );
    assert.match(
      await server.command("members"),
      /us +127\S+ +alive +client +1\.8\.7 +2 +dc1 +<default>/,
    );

    await us[Symbol.asyncDispose]();
    await until(
      "Consul sees Kvorum as failed",
      async () => (await server.statuses()).get("us") === 4 && (await health()) === "critical",
      FAILURE_TIMEOUT_MS,
    );
    us = await startClient("us", `${net}.3:8301`, { encrypt: KEY });
    await us.gossip.join([`${net}.2:8301`]);
    await until(
      "Consul sees Kvorum as alive again",
      async () => (await server.statuses()).get("us") === 1 && (await health()) === "passing",
      FAILURE_TIMEOUT_MS,
    );
    await us.gossip.leave();
    await until(
      "Consul sees Kvorum as left",
      async () => (await server.statuses()).get("us") === 3 && (await health()) === undefined,
      FAILURE_TIMEOUT_MS,
    );
  });

  it("exchanges user events and keyring changes", async (t) => {
    const at = await setUp(t, "events and keys in mixed pools");
    if (at === undefined) return;
    const { net, directory } = at;
    await using server = await ConsulAgent.start({
      name: "server",
      host: `${net}.1`,
      directory,
      args: ["-server", "-bootstrap-expect=1", `-encrypt=${KEY}`],
    });
    await using us = await startClient("us", `${net}.3:8301`, { encrypt: KEY });
    await us.gossip.join([`${net}.1`]);
    await until(
      "the server has a leader",
      async () => (await server.get("/v1/status/leader")) !== "",
      FAILURE_TIMEOUT_MS,
    );
    await until("Consul sees Kvorum", async () => (await server.statuses()).get("us") === 1);

    await server.command("event", "-name=deploy", "-node=us|x", "v2");
    const event = await until("Consul's event is received", () =>
      us.events.map(decodeUserEvent).find((each) => each?.name === "deploy"),
    );
    assert.deepEqual(
      [Buffer.from(event.payload).toString(), event.nodeFilter, event.version],
      ["v2", "us|x", 1],
    );
    const own = encodeUserEvent({
      id: randomUUID(),
      name: "ours",
      payload: Buffer.alloc(40, "p"),
      nodeFilter: "",
      serviceFilter: "",
      tagFilter: "",
    });
    us.gossip.fireEvent(own.name, own.payload);
    const received = await until(
      "Consul receives our event",
      async () => ((await server.get("/v1/event/list?name=ours")) as { Payload: string }[])[0],
    );
    assert.equal(Buffer.from(received.Payload, "base64").toString(), "p".repeat(40));

    const second = Buffer.alloc(32, 4).toString("base64");
    // Key changes use UDP queries, so retry if a datagram is lost.
    const { keys } = await until("both members have both keys", async () => {
      await server.command("keyring", `-install=${second}`);
      const listed = await us.gossip.keys.list();
      return (
        listed.nodes === 2 &&
        listed.responseCount === 2 &&
        [...listed.keys.values()].every((count) => count === 2) &&
        listed
      );
    });
    assert.deepEqual([...keys.keys()].sort(), [KEY, second].sort());
    await until("both members use the new key", async () => {
      const used = await us.gossip.keys.use(Buffer.from(second, "base64"));
      return used.responseCount === 2 && used.errors === 0;
    });
    const line = new RegExp(`${second.replaceAll("+", "\\+")} \\[2/2\\]`);
    await until("Consul lists the new key", async () =>
      line.test(await server.command("keyring", "-list")),
    );
  });

  it("rejects other datacenters and accepts Serf agents with client tags", async (t) => {
    const at = await setUp(t, "guards of mixed pools");
    if (at === undefined || SERF === undefined)
      return SERF === undefined
        ? cannotRun(t, "the real serf agent, for Consul's tags")
        : undefined;
    const { net, directory } = at;
    const [name, id] = ["boss", randomUUID()];
    await using leader = await startTestMember({
      name,
      bind: `${net}.1:8301`,
      tags: buildLanServerTags({ datacenter: "dc1", id, port: 8300, bootstrap: true }),
      guard: createLanMergeGuard({ datacenter: "dc1", name, id }),
    });
    const tag = (key: string, value: string): readonly string[] => ["-tag", `${key}=${value}`];
    const tags = Object.entries({
      role: "node",
      dc: "dc1",
      segment: "",
      id: randomUUID(),
      vsn: "2",
      vsn_min: "2",
      vsn_max: "3",
      build: "1.8.7:",
    });
    const args = tags.flatMap(([key, value]) => tag(key, value));
    await using serf = await SerfAgent.start({
      name: "serf",
      host: `${net}.2`,
      directory,
      args: [...args, `-join=${net}.1:8301`],
    });
    await using outsider = await ConsulAgent.start({
      name: "stranger",
      host: `${net}.4`,
      directory,
      args: ["-datacenter=dc2"],
    });
    await using agent = await ConsulAgent.start({
      name: "agent",
      host: `${net}.3`,
      directory,
      args: [`-retry-join=${net}.1`],
    });

    for (const line of [
      /boss +127\S+ +alive +server +1\.8\.7/,
      /serf +127\S+ +alive +client +1\.8\.7/,
    ])
      await until(`the agent sees ${line}`, async () => line.test(await agent.command("members")));
    await until("the Consul agent knows one server", async () => {
      const known = (await agent.get("/v1/agent/self")) as {
        Stats: { consul: { known_servers: string } };
      };
      return known.Stats.consul.known_servers === "1";
    });
    await assert.rejects(outsider.command("join", `${net}.1`));
    assert.equal(leader.gossip.member("stranger"), undefined);
    assert.ok((await leader.getCounter("memberlist.msg.refused")) >= 1);
    const { joined, errors } = await leader.gossip.join([`${net}.4`]);
    assert.equal(joined, 0);
    assert.match(errors[0]?.message ?? "", /closed the stream|refused/);
    await until(
      "the Serf agent sees the Consul agent",
      async () => (await serf.statuses()).get("agent") === "alive",
    );
  });
});

describe("interoperability with a real Consul WAN pool", () => {
  it("admits only servers, whether Kvorum or Consul handles the join", async (t) => {
    const at = await setUp(t, "mixed WAN pools");
    if (at === undefined) return;
    const { net, directory } = at;
    await using server = await ConsulAgent.start({
      name: "theirs",
      host: `${net}.1`,
      directory,
      args: ["-server", "-bootstrap-expect=1"],
    });
    const timing = applyTimingOverrides(WAN_TIMING, { gossipIntervalMs: 200 });
    const tags = buildWanServerTags({ datacenter: "dc2", id: randomUUID(), port: 8300 });
    await using us = await startTestMember({
      name: "ours.dc2",
      bind: `${net}.2:8302`,
      tags,
      timing,
      guard: createWanMergeGuard(),
      label: "wan",
    });
    await using nonServer = await startTestMember({
      name: "nobody",
      bind: `${net}.3:8302`,
      timing: LAN_TIMING,
    });

    assert.equal((await us.gossip.join([`theirs.dc1/${net}.1:8302`])).joined, 1);
    await until(
      "Consul sees Kvorum",
      async () => (await server.statuses("wan")).get("ours.dc2") === 1,
    );
    const theirs = parseServerTags(us.gossip.member("theirs.dc1") ?? assert.fail());
    assert.deepEqual([theirs?.datacenter, theirs?.wanJoinPort], ["dc1", undefined]);
    await until("Consul lists dc2", async () =>
      ((await server.get("/v1/catalog/datacenters")) as string[]).includes("dc2"),
    );
    await nonServer.gossip.join([`${net}.2:8302`, `${net}.1:8302`]);
    assert.equal(us.gossip.member("nobody"), undefined);
    assert.equal((await server.statuses("wan")).has("nobody"), false);
  });
});
