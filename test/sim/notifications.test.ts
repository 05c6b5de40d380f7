import assert from "node:assert/strict";
import { it } from "node:test";
import type { HttpClientRequest, OutboundHttpClient } from "../../src/lib/platform/index.ts";
import type { NodeId } from "../../src/lib/util/ids.ts";
import { type MaybeAsync, toAwaitable } from "../../src/lib/util/maybe-async.ts";
import type { MethodRequest, RpcBackend } from "../../src/model/index.ts";
import { check, node } from "../unit/server/state/harness.ts";
import { RaftInvariants } from "./checkers/raft-rules.ts";
import type { SimProcess } from "./engine/process.ts";
import { SimRandom } from "./engine/random.ts";
import { Scheduler } from "./engine/scheduler.ts";
import { useSyncZlib } from "./engine/sync-zlib.ts";
import { NO_FAULTS } from "./fault-profile.ts";
import { Links } from "./platform/links.ts";
import { SimInternet } from "./platform/network.ts";
import type { RaftImage } from "./platform/raft-image.ts";
import { SimServer } from "./server/sim-server.ts";
import { buildReadOptions, WRITE } from "./server/store-client.ts";
import { simulateCall } from "./simulate-call.ts";

const DELAY_MS = 1_000;
const CHECK = "node/db/check-failing";

/** Three servers without workloads, and a webhook. */
class NotifyingCluster {
  readonly scheduler = new Scheduler();
  readonly servers: readonly SimServer[];
  /** The starts (`+ID`) and ends (`-ID`) that the webhook has accepted, with their message IDs. */
  readonly received: { readonly event: string; readonly messageId: string }[] = [];
  /** With `mute`, the webhook accepts a message, but its response never arrives. */
  webhook: "up" | "down" | "mute" = "up";

  constructor(seed: number) {
    useSyncZlib();
    const { scheduler } = this;
    const random = new SimRandom(seed);
    const images = new Map<NodeId, RaftImage>();
    const links = new Links(random.fork("links"), NO_FAULTS);
    const idOf = ({ number }: SimProcess): NodeId => this.servers[number - 1]?.id ?? assert.fail();
    const deps = {
      scheduler,
      links,
      images,
      internet: new SimInternet(scheduler, links),
      rules: new RaftInvariants({ scheduler, images, idOf, commandsDiffer: false }),
      weather: NO_FAULTS,
      plants: {},
      orchestrator: undefined,
      pool: undefined,
      web: (): OutboundHttpClient => ({ request: (request) => this.#respond(request) }),
    };
    this.servers = [1, 2, 3].map((n) => new SimServer(n, { ...deps, random: random.fork(`${n}`) }));
  }

  get leader(): SimServer | undefined {
    return this.servers.find(({ leads }) => leads);
  }

  list(id: string): readonly string[] {
    return this.received.flatMap(({ event }) => (event.slice(1) === id ? event.charAt(0) : []));
  }

  async start(): Promise<void> {
    for (const server of this.servers) server.start();
    await this.until("the servers run", () => this.servers.every(({ raft }) => raft !== undefined));
    void this.servers[0]?.raft?.bootstrap(
      this.servers.map(({ id, address, name }) => ({ id, address, suffrage: "voter", name })),
    );
  }

  /** Runs in short steps, because loading the notifier takes real time, which must not count. */
  async run(ms: number, isDone = (): boolean => false): Promise<void> {
    for (const end = this.scheduler.now + ms; this.scheduler.now < end && !isDone(); ) {
      await this.scheduler.run(Math.min(500, end - this.scheduler.now), isDone);
      await import("../../src/server/notify/notifier.ts");
      if (this.scheduler.failure !== undefined) throw this.scheduler.failure;
    }
  }

  async until(condition: string, isDone: () => boolean): Promise<void> {
    await this.run(60_000, isDone);
    assert.ok(isDone(), `${condition}: ${JSON.stringify(this.received)}`);
  }

  async call<T>(run: (backend: RpcBackend) => MaybeAsync<T>): Promise<T> {
    await this.until("there is a leader", () => this.leader !== undefined);
    const { process, backend = assert.fail() } = this.leader ?? {};
    let isSettled = false;
    const call = {
      process,
      latencyMs: 1,
      timeoutMs: 30_000,
      run: async () => toAwaitable(run(backend)),
    };
    const result = simulateCall(this.scheduler, call).finally(() => {
      isSettled = true;
    });
    await this.until("the call returns", () => isSettled);
    const { outcome, output, error } = await result;
    assert.equal(outcome, "ok", error?.message);
    return output as T;
  }

  setCheck(status: "passing" | "critical"): Promise<unknown> {
    const registration = {
      node: node("db"),
      skipNodeUpdate: false,
      service: undefined,
      checks: [check("disk", { node: "db", status })],
    };
    return this.call((backend) =>
      backend.call("Catalog.Register", { registration, options: WRITE }),
    );
  }

  /** Kills the leader, and starts it again once it has a successor. */
  async replaceLeader(): Promise<void> {
    const { leader = assert.fail() } = this;
    leader.crash(false);
    await this.until("there is a new leader", () => this.leader !== undefined);
    leader.start();
    await this.until(
      "the server has caught up",
      () => leader.state?.notifications.findReceiver("ops") !== undefined,
    );
  }

  async #respond({
    body = new Uint8Array(),
  }: HttpClientRequest): ReturnType<OutboundHttpClient["request"]> {
    const { ID: messageId, Problems, Resolved } = JSON.parse(Buffer.from(body).toString());
    if (this.webhook !== "down") {
      for (const { ID } of Problems) this.received.push({ event: `+${ID}`, messageId });
      for (const { ID } of Resolved) this.received.push({ event: `-${ID}`, messageId });
    }
    if (this.webhook === "mute") return new Promise(() => undefined);
    const status = this.webhook === "up" ? 200 : 503;
    return { status, statusText: "", body: { retained: Buffer.alloc(0), totalBytes: 0 } };
  }
}

const SEED = 1;

it(`notifications survive leader changes, a restore and a lost quorum, seed ${SEED}`, async (t) => {
  const cluster = new NotifyingCluster(SEED);
  await cluster.start();
  const archive = await cluster.call(async (backend) => {
    const { chunks } = await backend.saveSnapshot({ options: buildReadOptions({}) });
    const parts: Uint8Array[] = [];
    for await (const chunk of chunks) parts.push(chunk);
    return parts;
  });
  const request: MethodRequest<"Notify.SetReceiver"> = {
    name: "ops",
    spec: {
      type: "webhook",
      url: "http://hook/",
      delayMs: DELAY_MS,
      severity: "warning",
      uiUrl: "http://ui/",
    },
    options: WRITE,
  };
  await cluster.call((backend) => backend.call("Notify.SetReceiver", request));
  const waitFor = (id: string, events: string): Promise<void> =>
    cluster.until(`${id} has ${events}`, () => cluster.list(id).join("") === events);

  await t.test("a new leader repeats only the message in flight, with the same ID", async () => {
    cluster.webhook = "mute";
    await cluster.setCheck("critical");
    await waitFor(CHECK, "+");
    cluster.webhook = "up";
    await cluster.replaceLeader();
    await waitFor(CHECK, "++");
    await cluster.run(DELAY_MS);
    await cluster.replaceLeader();
    await cluster.run(3 * DELAY_MS);
    const ids = cluster.received.filter(({ event }) => event === `+${CHECK}`);
    assert.deepEqual(ids, [ids[0], ids[0]]);
  });

  await t.test("a restore keeps the receiver, which learns that the problem is gone", async () => {
    const body = (async function* () {
      yield* archive;
    })();
    await cluster.call((backend) => backend.restoreSnapshot({ options: WRITE, body }));
    await waitFor(CHECK, "++-");
  });

  await t.test(
    "a new leader delivers a problem that ended while the receiver was down",
    async () => {
      cluster.webhook = "down";
      await cluster.setCheck("critical");
      await cluster.run(3 * DELAY_MS);
      await cluster.setCheck("passing");
      await cluster.until(
        "the receiver is failing",
        () => cluster.leader?.state?.notifications.findReceiver("ops")?.failure !== undefined,
      );
      const { Problems } = await cluster.call((backend) =>
        backend.call("Internal.Overview", { service: "", workloads: true, options: WRITE }),
      );
      assert.deepEqual(
        Problems.map(({ ID }) => ID),
        ["receiver/ops/receiver-failing"],
      );
      cluster.webhook = "up";
      await cluster.replaceLeader();
      await waitFor(CHECK, "++--");
    },
  );

  await t.test("a survivor reports a lost quorum once, and its end after a restart", async () => {
    assert.deepEqual(cluster.list("cluster/no-leader"), []);
    const [first, second, survivor] = cluster.servers;
    for (const server of [first, second]) server?.crash(true);
    await waitFor("cluster/no-leader", "+");
    await cluster.run(5 * DELAY_MS);
    survivor?.crash(false);
    for (const server of cluster.servers) server.start();
    await waitFor("cluster/no-leader", "+-");
    await cluster.run(2 * DELAY_MS);
    assert.deepEqual(cluster.list("cluster/no-leader"), ["+", "-"]);
  });
});
