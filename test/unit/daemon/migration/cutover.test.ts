import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { StoreName } from "../../../../src/daemon/migration/cutover/store.ts";
import { getErrorMessage } from "../../../../src/lib/util/errors.ts";
import { LOSS_KINDS, toLosses } from "../../../../src/model/index.ts";
import { CutoverWorld } from "./cutover-world.ts";

const SEED = Number(process.env["SEED"] ?? 1);

interface FaultContext {
  readonly world: CutoverWorld;
  readonly to: StoreName;
  readonly command: AbortController;
  readonly durationMs: number;
}

const restart =
  (...names: readonly string[]) =>
  ({ world, durationMs }: FaultContext): void => {
    for (const name of names) {
      world.kill(name);
      world.after(durationMs, () => world.start(name));
    }
  };

const FAULTS: Readonly<Record<string, (context: FaultContext) => unknown>> = {
  "the command is killed": ({ command }) => command.abort(),
  "the coordinating agent restarts": restart("a"),
  "the coordinating agent dies for good": ({ world }) => world.kill("a"),
  "another agent restarts": restart("b"),
  "all agents restart": restart("a", "b", "c"),
  "the coordinating agent is cut off": ({ world, durationMs }) => world.cutOff("a", durationMs),
  "another agent is cut off": ({ world, durationMs }) => world.cutOff("c", durationMs),
  "Consul is down": ({ world, durationMs }) =>
    (world.stores.consul.downUntil = world.now + durationMs),
  "Kvorum is down": ({ world, durationMs }) =>
    (world.stores.kvorum.downUntil = world.now + durationMs),
  "an agent starts that gossip has not reported": ({ world }) => world.start("d"),
  "a second command runs and a copy stalls": ({ world, to, durationMs }) => {
    world.nextCopyMs = durationMs - 200;
    world.command("b", to);
  },
};

async function createWorld(seed = SEED): Promise<CutoverWorld> {
  const world = new CutoverWorld(seed);
  await world.settle();
  return world;
}

/** Injects a fault at one step of a cutover. Returns false if the cutover has fewer steps. */
async function runWithFault(
  to: StoreName,
  step: number,
  inject: (context: FaultContext) => unknown,
): Promise<boolean> {
  const world = await createWorld();
  if (to === "consul") assert.equal(await world.cutOver("kvorum"), "");
  const command = new AbortController();
  const durationMs = [200, 4_000, 20_000][(step + SEED) % 3] ?? 0;
  let remaining = step;
  let endsAt = 0;
  world.onStep = (): void => {
    if (remaining-- !== 0) return;
    endsAt = world.now + durationMs + 500;
    inject({ world, to, command, durationMs });
  };
  const result = await world.cutOver(to, { signal: command.signal });
  world.onStep = (): void => undefined;
  if (result === "") assert.equal(world.active, to);
  await world.runUntil("the fault is over", () => world.now > endsAt);
  await world.settle();
  if (command.signal.aborted) assert.equal(world.failedRequests, 0);
  return remaining < 0;
}

describe("a simulated cutover", () => {
  for (const [fault, inject] of Object.entries(FAULTS))
    for (const [steps, stride] of [
      ["some steps", 47],
      ["every step [slow]", 1],
    ] as const)
      it(`leaves the site whole if ${fault}, at ${steps}`, async () => {
        for (const to of ["kvorum", "consul"] as const) {
          let step = fault.length % stride;
          try {
            while (await runWithFault(to, step, inject)) step += stride;
          } catch (error) {
            assert.fail(`SEED=${SEED}, to ${to}, step ${step}: ${getErrorMessage(error)}`);
          }
          assert.ok(step > 60, `only ${step} steps`);
        }
      });

  it("goes there and back twice without failing a request", async () => {
    const world = await createWorld();
    for (const to of ["kvorum", "kvorum", "consul", "kvorum", "consul"] as const) {
      assert.equal(await world.cutOver(to), "");
      assert.equal(world.active, to);
    }
    assert.equal(world.failedRequests, 0);
  });

  const refusals: readonly (readonly [string, (world: CutoverWorld) => unknown, RegExp])[] = [
    ["an agent does not confirm", (world) => world.kill("b"), /did not confirm: b\n.*aborted/],
    [
      "a client still runs Consul",
      ({ members }) => members.push({ name: "old", role: "other", isAlive: true }),
      /do not run Kvorum.*: old/,
    ],
    [
      "the pause would outlast a session",
      (world) => {
        world.usage = {
          ...world.usage,
          sessions: [
            { node: "a", ttlMs: 0 },
            { node: "a", ttlMs: 10_000 },
          ],
        };
        world.nextCopyMs = 6_000;
      },
      /would exceed its limit of 5.0 s \(half of the shortest session TTL\)/,
    ],
    [
      "the real copy is too slow",
      (world) => (world.onRestored = () => (world.nextCopyMs = 30_000)),
      /reached its limit of 10.0 s/,
    ],
    [
      "a session belongs to a Consul server",
      (world) => (world.usage = { ...world.usage, sessions: [{ node: "server", ttlMs: 0 }] }),
      /sessions directly.*: server/,
    ],
    [
      "a service belongs to a Consul server",
      (world) => (world.usage = { ...world.usage, services: [{ node: "server", id: "web" }] }),
      /web on server\nUse -force/,
    ],
    [
      "the datacenter is federated",
      (world) => (world.usage = { ...world.usage, datacenters: ["dc1", "dc2"] }),
      /Federated/,
    ],
    [
      "a program writes to the servers",
      (world) => (world.onRestored = () => world.stores.consul.put("direct")),
      /Changed: key direct/,
    ],
    [
      "the copy is incomplete",
      (world) => (world.onRestored = () => world.stores.kvorum.content.keys.clear()),
      /copy differs/,
    ],
  ];
  for (const [condition, prepare, message] of refusals)
    it(`stays on Consul and fails no request if ${condition}`, async () => {
      const world = await createWorld();
      prepare(world);
      assert.match(await world.cutOver("kvorum"), message);
      assert.deepEqual([world.active, world.failedRequests], ["consul", 0]);
    });

  for (const to of ["kvorum", "consul"] as const)
    it(`changes neither store in a dry run toward ${to}, and lists the losses`, async () => {
      const world = await createWorld();
      if (to === "consul") await world.cutOver("kvorum");
      world.onRestored = () => assert.fail("the dry run made a copy");
      const active = world.stores[world.active].content;
      active.confirmations.set("removed", 0);
      const { record, confirmations } = structuredClone(active);
      assert.equal(await world.cutOver(to, { isDryRun: true }), "");
      world.losses = toLosses("other", ["a record"]);
      assert.match(await world.cutOver(to, { isDryRun: true }), /^a record\nUse -force/);
      assert.deepEqual([active.record, active.confirmations], [record, confirmations]);
    });

  it("overwrites the records that only the standby has once their loss is accepted", async () => {
    const world = await createWorld();
    await world.cutOver("kvorum");
    world.standbyLosses = toLosses("mesh", ["an intention"]);
    let copyCount = 0;
    world.onRestored = () => void copyCount++;
    assert.match(await world.cutOver("consul"), /deletes what Consul kept.*: an intention\n/);
    assert.equal(copyCount, 0);
    assert.equal(await world.cutOver("consul", { acceptedLosses: ["mesh"] }), "");
  });

  it("refuses after the trial copy if the snapshot omits an object", async () => {
    const world = await createWorld();
    world.stores.consul.objects.add("auth method j2");
    assert.match(await world.cutOver("kvorum"), /differs.*: auth method j2/);
    assert.equal(world.stores.consul.content.record?.version, 0);
  });

  it("goes back only with -force if that loses data", async () => {
    const world = await createWorld();
    await world.cutOver("kvorum");
    world.stores.consul.put("late");
    assert.match(await world.cutOver("consul"), /written directly.*: key late/);
    world.stores.consul.content.keys.delete("late");
    world.losses = toLosses("workloads", ["2 workloads"]);
    assert.match(await world.cutOver("consul"), /2 workloads\nUse -force/);
    assert.equal(await world.cutOver("consul", { acceptedLosses: LOSS_KINDS }), "");
  });

  it("accepts only the named kinds of loss, also if another appears after the trial copy", async () => {
    const world = await createWorld();
    const mesh = toLosses("mesh", ["a proxy"]);
    world.losses = mesh;
    const report = (line: string): void => {
      if (line.startsWith("Expected")) world.losses = [...mesh, ...toLosses("peering", ["a peer"])];
    };
    const refusal = await world.cutOver("kvorum", { acceptedLosses: ["mesh"], report });
    assert.match(refusal, /^a peer\n.* -accept-loss=peering .*\n.*aborted/);
    assert.equal(await world.cutOver("kvorum", { acceptedLosses: ["mesh", "peering"] }), "");
  });

  it("reports a deletion on the retired store, but not one on the active store", async () => {
    const world = await createWorld();
    for (const key of ["x", "y"]) world.stores.consul.put(key);
    await world.cutOver("kvorum");
    world.stores.consul.content.keys.delete("x");
    world.stores.kvorum.content.keys.delete("y");
    assert.match(await world.cutOver("consul"), /cutover: key x \(deleted\)\nUse -force/);
  });

  it("names a direct write that arrives between the verification and the commit", async () => {
    const world = await createWorld();
    const report = (line: string): void => {
      if (line.startsWith("Copied and verified")) world.stores.consul.put("late");
    };
    assert.match(await world.cutOver("kvorum", { report }), /reached only Consul: key late$/);
  });

  it("waits for a running lock delay, even with -force", async () => {
    const world = await createWorld();
    world.lockDelayEndsAt = world.now + 15_000;
    const { result } = world.command("a", "kvorum", { acceptedLosses: LOSS_KINDS });
    await world.runUntil("the delay ends", () => world.now >= world.lockDelayEndsAt);
    assert.equal(world.active, "consul");
    await world.runUntil("the command succeeds", () => result() === "");
  });

  it("aborts if a lock delay begins after the trial copy, even with -force", async () => {
    const world = await createWorld();
    world.onRestored = () => (world.lockDelayEndsAt = Infinity);
    assert.match(
      await world.cutOver("kvorum", { acceptedLosses: LOSS_KINDS }),
      /begun on: lock\n.*aborted/,
    );
  });

  it("needs -force if some lock delay is always running", async () => {
    const world = await createWorld();
    world.lockDelayEndsAt = Infinity;
    assert.match(await world.cutOver("kvorum"), /would end early: lock\nUse -force/);
    assert.equal(await world.cutOver("kvorum", { acceptedLosses: LOSS_KINDS }), "");
  });

  for (const to of ["kvorum", "consul"] as const)
    it(`keeps ${to} inactive while a frozen and removed agent may still copy to it`, async () => {
      const world = await createWorld();
      if (to === "consul") await world.cutOver("kvorum");
      world.nextCopyMs = 1_000;
      const command = new AbortController();
      const frozen = world.command("c", to, { signal: command.signal });
      await world.runUntil("the snapshot is saved", () => world.nextCopyMs === 0);
      command.abort();
      world.freeze("c", 30_000);
      world.members.pop();
      assert.match(
        await world.cutOver(to, { acceptedLosses: LOSS_KINDS }),
        /its key: .*agents.c.copier$/,
      );
      await world.runUntil("the copy ends", () => frozen.result() !== undefined);
      world.kill("c");
      world.stores[world.active].content.confirmations.delete("c/copier");
      assert.equal(await world.cutOver(to), "");
    });

  it("does not wait for an agent whose host runs a Consul server again", async () => {
    const world = await createWorld();
    world.stores.consul.content.confirmations.set("server", 0);
    assert.equal(await world.cutOver("kvorum"), "");
  });

  it("lets a new agent find Kvorum after Consul has stopped", async () => {
    const world = await createWorld();
    await world.cutOver("kvorum");
    world.stores.consul.downUntil = Infinity;
    world.start("d");
    await world.settle();
    assert.equal(world.failedRequests, 0);
  });

  it("keeps an agent off Consul that was removed while it was cut off", async () => {
    const world = await createWorld();
    world.cutOff("c", 30_000);
    world.members.pop();
    assert.equal(await world.cutOver("kvorum"), "");
  });

  it("serves nothing from a standby that a client has named in the record", async () => {
    const world = await createWorld();
    const record = { version: 9, store: "kvorum", holdMs: 0 };
    Object.assign(world.stores.consul.content, { record, recordIndex: 1_000 });
    await world.runUntil("a request fails", () => world.failedRequests > 0);
    assert.equal(world.stores.kvorum.content.keys.size, 0);
  });

  it("restores a record that a client has deleted", async () => {
    const world = await createWorld();
    await world.cutOver("kvorum");
    const { kvorum } = world.stores;
    Object.assign(kvorum.content, { record: undefined, recordIndex: 0 });
    kvorum.content.confirmations.clear();
    kvorum.notify();
    await world.runUntil(
      "the agents have registered",
      () => kvorum.content.confirmations.size === 3,
    );
    await world.settle();
    assert.equal(await world.cutOver("consul"), "");
  });
});
