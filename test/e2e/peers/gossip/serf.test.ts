import assert from "node:assert/strict";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { LAN_TIMING } from "../../../../src/cluster/gossip/index.ts";
import { freeLoopback } from "../../../support/addresses.ts";
import { cannotRun } from "../../../support/missing.ts";
import { createTempDirectory, removeDirectory } from "../../../support/processes.ts";
import { until } from "../../../support/until.ts";
import {
  getMemberStatus,
  startTestMember,
  type TestGossipMember,
} from "../../../unit/cluster/gossip/support/pools.ts";
import { SERF, SerfAgent } from "../../../unit/cluster/gossip/support/serf-agent.ts";

// With LAN timing, failure detection takes 5 to 20 s in small pools, so timeouts are long and the
// tests share one pool.
const FAILURE_TIMEOUT_MS = 60_000;

describe("interoperability with real Serf agents", () => {
  let net = "";
  let directory = "";
  let us: TestGossipMember;
  let one: SerfAgent;
  let two: SerfAgent;

  before(async () => {
    if (SERF === undefined) return;
    net = await freeLoopback();
    directory = createTempDirectory("serf");
    us = await startTestMember({
      name: "us",
      bind: `${net}.1:8301`,
      snapshotFile: join(directory, "us.snapshot"),
      tags: new Map([["role", "web"]]),
    });
    const serf = (name: string, at: number, ...args: string[]): Promise<SerfAgent> =>
      SerfAgent.start({
        name,
        host: `${net}.${at}`,
        directory,
        args: [`-snapshot=${join(directory, name)}.snapshot`, ...args],
      });
    one = await serf("one", 2, `-join=${net}.1:8301`, "-tag", "role=db");
    two = await serf("two", 3);
  });

  after(async () => {
    if (SERF === undefined) return;
    await us[Symbol.asyncDispose]();
    await one.kill();
    await two.kill();
    removeDirectory(directory);
  });

  const test = (name: string, body: () => Promise<void>): void =>
    void it(name, async (t) => {
      if (SERF === undefined) return cannotRun(t, "the real serf agent, for mixed gossip pools");
      await body();
    });

  test("joins and exchanges tags in both directions", async () => {
    const { joined, errors } = await us.gossip.join([two.address, `${net}.99:8301`]);
    assert.equal(joined, 1);
    assert.deepEqual(errors, [
      {
        address: `${net}.99:8301`,
        message: `dial tcp ${net}.99:8301: connect: connection refused`,
        resolved: true,
      },
    ]);
    for (const agent of [one, two])
      await until(
        `${agent.name} sees all members`,
        async () =>
          [...(await agent.statuses()).values()].filter((status) => status === "alive").length ===
          3,
      );
    await until(
      "Kvorum sees all members",
      () =>
        us.gossip.members().every(({ status }) => status === "alive") &&
        us.gossip.members().length === 3,
    );
    assert.equal(us.gossip.member("one")?.tags.get("role"), "db");
    assert.deepEqual(await two.getTags("us"), { role: "web" });
    us.gossip.setTags(new Map([["role", "cache"]]));
    await until(
      "Serf sees Kvorum's new tags",
      async () => (await two.getTags("us"))["role"] === "cache",
    );
  });

  test("delivers events exactly once in both directions", async () => {
    us.gossip.fireEvent("deploy", Buffer.from("v1"));
    await until("agent one receives the event", () =>
      one.log().includes("Received event: user-event: deploy"),
    );
    await two.command("event", "-coalesce=false", "reload", "now");
    const event = await until("the event is received", () =>
      us.events.find(({ name }) => name === "reload"),
    );
    assert.equal(Buffer.from(event.payload).toString(), "now");
    assert.equal(us.events.filter(({ name }) => name === "reload").length, 1);
    assert.equal(us.events.filter(({ name }) => name === "deploy").length, 1);
  });

  test("acknowledges the queries whose filters match it", async () => {
    // Queries use UDP and have a deadline, so retry on slow machines.
    const { Acks } = await until("Kvorum responds before the deadline", async () => {
      const printed = await one.command(
        "query",
        "-format=json",
        "-timeout=3s",
        "-relay-factor=1",
        "-tag",
        "role=ca.*",
        "who",
      );
      const result = JSON.parse(printed) as { Acks: string[] };
      return result.Acks.length > 0 && result;
    });
    assert.deepEqual(Acks, ["us"]);
    await until("all live nodes are reachable", async () =>
      /Successfully contacted all live nodes/.test(await one.command("reachability")),
    );
  });

  test("estimates round-trip times on both sides", async () => {
    await until(
      "Kvorum has Serf's coordinate",
      () => (us.gossip.coordinate("one")?.height ?? 0) > 0,
    );
    await until("Serf has Kvorum's coordinate", async () =>
      /rtt: [\d.]+ ms/.test(await one.command("rtt", "us", "one")),
    );
  });

  test("sees a paused agent refute suspicion, and a killed agent fail and rejoin", async () => {
    const seen = us.changes.length;
    one.signal("SIGSTOP");
    const accused = await until("agent one is suspected", () =>
      us.gossip.accusations().find(({ name }) => name === "one"),
    );
    one.signal("SIGCONT");
    const suspectedMs = us.platform.clock.now() - accused.sinceMs;
    await until(
      "the suspicion is resolved",
      () => !us.gossip.accusations().some(({ name }) => name === "one"),
    );
    await two.kill();
    await until(
      "Kvorum sees agent two as failed",
      () => getMemberStatus(us, "two") === "failed",
      FAILURE_TIMEOUT_MS,
    );
    await until(
      "Serf sees agent two as failed",
      async () => (await one.statuses()).get("two") === "failed",
      FAILURE_TIMEOUT_MS,
    );
    // A suspicion lasts at least 4 s in this pool. On a slow machine, the agent may have been
    // declared failed.
    if (suspectedMs < 3_000) assert.ok(!us.changes.slice(seen).includes("failed one"));
    await two.restart();
    await until(
      "two rejoins from its snapshot",
      () => getMemberStatus(us, "two") === "alive",
      FAILURE_TIMEOUT_MS,
    );
    await until("agent two sees Kvorum", async () => (await two.statuses()).get("us") === "alive");
  });

  test("is marked failed when killed and rejoins from its snapshot", async () => {
    await us[Symbol.asyncDispose]();
    await until(
      "Serf sees Kvorum as failed",
      async () => (await one.statuses()).get("us") === "failed",
      FAILURE_TIMEOUT_MS,
    );
    us = await startTestMember({
      name: "us",
      bind: `${net}.1:8301`,
      snapshotFile: join(directory, "us.snapshot"),
    });
    await until(
      "both Serf agents see Kvorum again",
      async () =>
        (await one.statuses()).get("us") === "alive" &&
        (await two.statuses()).get("us") === "alive",
      FAILURE_TIMEOUT_MS,
    );
    await until(
      "Kvorum sees all members again",
      () => us.gossip.members().filter(({ status }) => status === "alive").length === 3,
    );
  });

  test("distinguishes left from failed members in both directions and removes pruned ones", async () => {
    two.signal("SIGINT");
    await two.exited();
    await until("agent two has left", () => getMemberStatus(us, "two") === "left");
    const gone = await startTestMember({ name: "gone", bind: `${net}.4:8301` });
    await gone.gossip.join([one.address]);
    await until(
      "one sees the new member",
      async () => (await one.statuses()).get("gone") === "alive",
    );
    await gone.gossip.leave();
    await until(
      "Serf sees the new member leave",
      async () => (await one.statuses()).get("gone") === "left",
    );
    await gone[Symbol.asyncDispose]();
    await us.gossip.forceLeave("gone", { prune: true });
    await until(
      "it is removed on all nodes",
      async () => !(await one.statuses()).has("gone") && us.gossip.member("gone") === undefined,
    );
    await assert.rejects(us.gossip.forceLeave("gone"), { code: "not-found" });
  });

  test("marks a failed member as left on both sides after force-leave", async () => {
    await two.restart(`-join=${net}.1:8301`);
    await until(
      "agent two is alive again",
      () => getMemberStatus(us, "two") === "alive",
      FAILURE_TIMEOUT_MS,
    );
    await two.kill();
    await until(
      "agent two has failed",
      async () =>
        getMemberStatus(us, "two") === "failed" && (await one.statuses()).get("two") === "failed",
      FAILURE_TIMEOUT_MS,
    );
    await us.gossip.forceLeave("two");
    await until(
      "Serf sees agent two as left",
      async () => (await one.statuses()).get("two") === "left",
    );
    assert.equal(getMemberStatus(us, "two"), "left");
  });
});

describe("an encrypted pool with real serf agents", () => {
  it("rotates keys from either side without losing members", async (t) => {
    if (SERF === undefined) return cannotRun(t, "the real serf agent, for encrypted gossip pools");
    const net = await freeLoopback();
    const directory = createTempDirectory("serf-keys");
    t.after(() => removeDirectory(directory));
    const [first, second] = [Buffer.alloc(32, 7), Buffer.alloc(16, 9)];
    await using serf = await SerfAgent.start({
      name: "one",
      host: `${net}.2`,
      directory,
      args: [`-encrypt=${first.toString("base64")}`],
    });
    const file = join(directory, "us.keyring");
    await using us = await startTestMember({
      name: "us",
      bind: `${net}.1:8301`,
      encryption: { keys: [first], file },
    });
    await using plain = await startTestMember({
      name: "plain",
      bind: `${net}.3:8301`,
      timing: LAN_TIMING,
    });

    assert.equal((await us.gossip.join([serf.address])).joined, 1);
    const { joined, errors } = await plain.gossip.join([serf.address, us.gossip.address]);
    assert.equal(joined, 0);
    assert.ok(
      errors.every(({ message }) => /encrypted/.test(message)),
      JSON.stringify(errors),
    );

    await until(
      "both sides see two members",
      async () => (await serf.statuses()).size === 2 && us.gossip.members().length === 2,
    );
    // Key changes use UDP queries, so retry if a datagram is lost.
    const retryUntilBothRespond = <T extends { readonly responseCount: number }>(
      query: () => Promise<T>,
    ): Promise<T> =>
      until("both members respond", async () => {
        const result = await query();
        return result.responseCount === 2 && result;
      });
    const installed = await retryUntilBothRespond(() => us.gossip.keys.install(second));
    assert.deepEqual([installed.nodes, installed.errors], [2, 0]);
    await until("Serf changes the primary key", async () =>
      /Successfully changed primary key/.test(
        await serf.command("keys", `-use=${second.toString("base64")}`),
      ),
    );
    assert.equal((await retryUntilBothRespond(() => us.gossip.keys.remove(second))).errors, 2);
    assert.equal(
      (await retryUntilBothRespond(() => us.gossip.keys.remove(first, { relayFactor: 1 }))).errors,
      0,
    );
    assert.deepEqual(
      [...(await retryUntilBothRespond(() => us.gossip.keys.list())).keys],
      [[second.toString("base64"), 2]],
    );
    const line = new RegExp(`${second.toString("base64").replaceAll("+", "\\+")}\\s+\\[2/2\\]`);
    await until("Serf lists the new key", async () =>
      line.test(await serf.command("keys", "-list")),
    );
    assert.deepEqual(JSON.parse((await us.platform.files.read(file))?.toString() ?? ""), [
      second.toString("base64"),
    ]);
    assert.equal(us.gossip.encrypted, true);
  });
});
