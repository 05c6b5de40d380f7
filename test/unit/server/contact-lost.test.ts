import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { LeadershipView } from "../../../src/cluster/raft/index.ts";
import type { Deadlines } from "../../../src/cluster/rpc/index.ts";
import { asNodeId } from "../../../src/lib/util/ids.ts";
import { BlockingQueries, type WaitBasis } from "../../../src/server/blocking.ts";
import { onContactLost } from "../../../src/server/contact-lost.ts";
import { contactLostMs } from "../../../src/server/limits.ts";
import { LockTurns } from "../../../src/server/lock-turns.ts";
import { StateStore } from "../../../src/server/state/index.ts";
import { HandClock } from "../../support/hand-clock.ts";

function raftOf() {
  let tell: (view: LeadershipView) => void = () => undefined;
  const onLeadership = (listener: typeof tell): Disposable => {
    tell = listener;
    return { [Symbol.dispose]: () => undefined };
  };
  const leader = (id: string): void => tell({ role: "follower", term: 1, leader: id === "" ? undefined : { id: asNodeId(id), address: "" } } as LeadershipView);
  return { onLeadership, leader };
}

describe("A server that has lost its leader", () => {
  it("says so when there is none for long, and not for an election", () => {
    const clock = new HandClock();
    const raft = raftOf();
    let lost = 0;
    using _watch = onContactLost(raft, clock, () => lost++);

    raft.leader("");
    clock.turn(contactLostMs - 1);
    raft.leader("00000000-0000-4000-8000-000000000001");
    clock.turn(2 * contactLostMs);
    assert.equal(lost, 0);

    raft.leader("");
    clock.turn(3 * contactLostMs);
    assert.equal(lost, 1);

    raft.leader("00000000-0000-4000-8000-000000000002");
    raft.leader("");
    clock.turn(4 * contactLostMs);
    assert.equal(lost, 2);
  });

  it("ends the waits that need it, and no others", async () => {
    const state = new StateStore({ pause: async () => undefined });
    const clock = new HandClock();
    const deadlines: Deadlines = { add: () => ({}), cancel: () => undefined } as never;
    const blocking = new BlockingQueries({
      deadlines,
      locks: new LockTurns({ clock, deadlines }),
      clock,
      random: { int: () => 0, bytes: () => new Uint8Array() },
      waiting: { set: () => undefined } as never,
      generation: () => 0,
      defaultWaitMs: 1_000,
      maxWaitMs: 1_000,
    });
    const ended: string[] = [];
    for (const basis of ["leadership", "contact", undefined] as const satisfies readonly (WaitBasis | undefined)[]) {
      const read = (watch?: Parameters<typeof state.swarm.list>[1]) => state.swarm.list("tasks", watch);
      blocking.wait({ minIndex: 5, waitMs: 1_000, basis, read, onCancel: undefined }).on(
        () => undefined,
        (error) => ended.push(`${basis}: ${(error as { readonly code?: string }).code}`),
      );
    }

    blocking.lost("contact");

    assert.deepEqual(ended, ["contact: not-leader"]);
    assert.equal(blocking.size, 2);
  });
});
