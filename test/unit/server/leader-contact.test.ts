import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { LeadershipStatus } from "../../../src/cluster/raft/index.ts";
import type { DeadlineScheduler } from "../../../src/cluster/rpc/index.ts";
import { asNodeId } from "../../../src/lib/util/ids.ts";
import { watchLeaderContactLoss } from "../../../src/server/leader-contact.ts";
import { LEADER_CONTACT_TIMEOUT_MS } from "../../../src/server/limits.ts";
import { FairLockNotifier } from "../../../src/server/locks/lock-handover.ts";
import {
  BlockingQueryManager,
  type BlockingQueryRequirement,
} from "../../../src/server/reads/blocking.ts";
import { StateStore } from "../../../src/server/state/index.ts";
import { ManualClock } from "../../support/manual-clock.ts";

function createFakeRaft() {
  let notify: (view: LeadershipStatus) => void = () => undefined;
  const onLeadership = (listener: typeof notify): Disposable => {
    notify = listener;
    return { [Symbol.dispose]: () => undefined };
  };
  const leader = (id: string): void =>
    notify({
      role: "follower",
      term: 1,
      leader: id === "" ? undefined : { id: asNodeId(id), address: "" },
    } as LeadershipStatus);
  return { onLeadership, leader };
}

describe("loss of leader contact", () => {
  it("is reported after a long period without a leader, but not during a short election", () => {
    const clock = new ManualClock();
    const raft = createFakeRaft();
    let lost = 0;
    using _watch = watchLeaderContactLoss(raft, clock, () => lost++);

    raft.leader("");
    clock.advanceTo(LEADER_CONTACT_TIMEOUT_MS - 1);
    raft.leader("00000000-0000-4000-8000-000000000001");
    clock.advanceTo(2 * LEADER_CONTACT_TIMEOUT_MS);
    assert.equal(lost, 0);

    raft.leader("");
    clock.advanceTo(3 * LEADER_CONTACT_TIMEOUT_MS);
    assert.equal(lost, 1);

    raft.leader("00000000-0000-4000-8000-000000000002");
    raft.leader("");
    clock.advanceTo(4 * LEADER_CONTACT_TIMEOUT_MS);
    assert.equal(lost, 2);
  });

  it("fails only the waits that depend on leader contact", async () => {
    const state = new StateStore({ pause: async () => undefined });
    const clock = new ManualClock();
    const deadlines: DeadlineScheduler = { add: () => ({}), cancel: () => undefined } as never;
    const blocking = new BlockingQueryManager({
      deadlines,
      locks: new FairLockNotifier({ clock, deadlines }),
      clock,
      random: { int: () => 0, bytes: () => new Uint8Array() },
      waiting: { set: () => undefined } as never,
      state,
      defaultWaitMs: 1_000,
      maxWaitMs: 1_000,
    });
    const ended: string[] = [];
    for (const requirement of ["leadership", "contact", undefined] as const satisfies readonly (
      | BlockingQueryRequirement
      | undefined
    )[]) {
      const read = (watch?: Parameters<typeof state.workloads.list>[1]) =>
        state.workloads.list("tasks", watch);
      blocking.wait({ minIndex: 5, waitMs: 1_000, requirement, read, onCancel: undefined }).on(
        () => undefined,
        (error) => ended.push(`${requirement}: ${(error as { readonly code?: string }).code}`),
      );
    }

    blocking.failWaiters("contact");

    assert.deepEqual(ended, ["contact: not-leader"]);
    assert.equal(blocking.size, 2);
  });
});
