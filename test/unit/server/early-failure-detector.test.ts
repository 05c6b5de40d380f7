import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { setImmediate } from "node:timers/promises";
import { asNodeId } from "../../../src/lib/util/ids.ts";
import { EarlyFailureDetector } from "../../../src/server/early-failure-detector.ts";
import type { Member, MemberSource } from "../../../src/server/interfaces.ts";
import {
  MIN_FAILURE_CONFIRMATIONS,
  SUSPECT_NODE_FAILOVER_DELAY_MS,
} from "../../../src/server/limits.ts";
import { ManualClock } from "../../support/manual-clock.ts";

const createMember = (name: string, status: Member["status"]): Member => ({
  ...{
    id: asNodeId(`id of ${name}`),
    name,
    status,
    address: "10.0.0.1:8301",
    server: false,
    voter: false,
  },
  ...{ failedAtMs: 0, version: "", expect: 0, bootstrap: false },
});

/** Creates a gossip pool whose suspicions the test controls. */
function setUp(members: readonly Member[], upIds: readonly string[] = []) {
  const reachable = new Set<string>();
  const clock = new ManualClock();
  const suspected = new Map<string, { readonly since: number; readonly accusers: number }>();
  let notifySuspicion: () => void = () => undefined;
  const none = { [Symbol.dispose]: () => undefined };
  const pool: MemberSource = {
    members: () => members,
    probe: async (name) => reachable.has(name),
    onChange: () => none,
    forceLeave: async () => undefined,
    suspicions: () =>
      [...suspected].map(([name, { since, accusers }]) => ({
        name,
        accusers,
        forMs: clock.now() - since,
      })),
    onSuspicion: (listener) => {
      notifySuspicion = listener;
      return none;
    },
  };
  const accuse = (name: string, accusers: number): void => {
    suspected.set(name, { since: clock.now(), accusers });
    notifySuspicion();
  };
  return {
    clock,
    accuse,
    reachable,
    refute: (name: string) => suspected.delete(name),
    lost: new EarlyFailureDetector(
      pool,
      clock,
      () => upIds,
      // A machine without power never answers.
      () => new Promise<boolean>(() => undefined),
    ),
  };
}

describe("EarlyFailureDetector", () => {
  const members = [
    createMember("a", "alive"),
    createMember("b", "alive"),
    createMember("c", "left"),
  ];

  it("reports a long-suspected member as failed until the member refutes the suspicion", async () => {
    const { clock, accuse, refute, lost } = setUp(members);
    let changes = 0;
    using _listening = lost.onChange(() => changes++);
    // Another listener must not disturb the first.
    lost.onChange(() => {})[Symbol.dispose]();
    const statuses = (): readonly string[] => lost.markLost(members).map(({ status }) => status);
    clock.advanceTo(60_000);
    accuse("a", MIN_FAILURE_CONFIRMATIONS);
    accuse("b", MIN_FAILURE_CONFIRMATIONS - 1);
    accuse("c", MIN_FAILURE_CONFIRMATIONS);

    clock.advanceTo(60_000 + SUSPECT_NODE_FAILOVER_DELAY_MS - 1);
    assert.deepEqual([statuses(), changes], [["alive", "alive", "left"], 0]);

    clock.advanceTo(61_000 + SUSPECT_NODE_FAILOVER_DELAY_MS);
    await setImmediate();
    assert.deepEqual([statuses(), changes], [["failed", "alive", "left"], 2]);

    refute("a");
    clock.advanceTo(62_000 + SUSPECT_NODE_FAILOVER_DELAY_MS);
    assert.deepEqual([statuses(), changes], [["alive", "alive", "left"], 3]);
  });

  it("reports a change when a member is lost and recovers between two polls", async () => {
    const { clock, accuse, refute, lost } = setUp(members);
    let changes = 0;
    using _listening = lost.onChange(() => changes++);
    clock.advanceTo(1);
    accuse("a", MIN_FAILURE_CONFIRMATIONS);
    clock.advanceTo(1 + SUSPECT_NODE_FAILOVER_DELAY_MS);
    lost.markLost(members);
    await setImmediate();
    assert.deepEqual([lost.markLost(members)[0]?.status, changes], ["failed", 1]);

    refute("a");
    clock.advanceTo(1_001 + SUSPECT_NODE_FAILOVER_DELAY_MS);
    assert.equal(changes, 2);
  });

  it("keeps suspected and failed members while they respond, but revives no node that is down", async () => {
    const up = createMember("b", "failed");
    const listed = [createMember("a", "alive"), up, createMember("c", "failed")];
    const { clock, accuse, reachable, lost } = setUp(listed, [up.id]);
    using _listening = lost.onChange(() => {});
    const getStatusesAt = async (nowMs: number): Promise<readonly string[]> => {
      clock.advanceTo(nowMs);
      await setImmediate();
      return lost.markLost(listed).map(({ status }) => status);
    };
    for (const { name } of listed) reachable.add(name);
    accuse("a", MIN_FAILURE_CONFIRMATIONS);
    assert.deepEqual(await getStatusesAt(10_000), ["alive", "alive", "failed"]);
    reachable.clear();
    assert.deepEqual(await getStatusesAt(11_000), ["failed", "failed", "failed"]);
  });
});
