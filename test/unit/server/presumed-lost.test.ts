import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { asNodeId } from "../../../src/lib/util/ids.ts";
import { presumedLostAccusers, presumedLostMs } from "../../../src/server/limits.ts";
import type { Member, MemberSource } from "../../../src/server/ports.ts";
import { PresumedLost } from "../../../src/server/presumed-lost.ts";
import { HandClock } from "../../support/hand-clock.ts";

const memberOf = (name: string, status: Member["status"]): Member => ({
  ...{ id: asNodeId(`id of ${name}`), name, status, address: "10.0.0.1:8301", server: false, voter: false },
  ...{ failedForMs: 0, version: "", expect: 0, bootstrap: false },
});

/** A pool in which the test accuses members. */
function world() {
  const clock = new HandClock();
  const suspected = new Map<string, { readonly since: number; readonly accusers: number }>();
  let begun: () => void = () => undefined;
  const none = { [Symbol.dispose]: () => undefined };
  const pool: MemberSource = {
    members: () => [],
    onChange: () => none,
    dismiss: async () => undefined,
    suspicions: () => [...suspected].map(([name, { since, accusers }]) => ({ name, accusers, forMs: clock.now() - since })),
    onSuspicion: (listener) => {
      begun = listener;
      return none;
    },
  };
  const accuse = (name: string, accusers: number): void => {
    suspected.set(name, { since: clock.now(), accusers });
    begun();
  };
  return { clock, accuse, refute: (name: string) => suspected.delete(name), lost: new PresumedLost(pool, clock) };
}

describe("A member that does not answer", () => {
  const members = [memberOf("a", "alive"), memberOf("b", "alive"), memberOf("c", "left")];

  it("is lost when enough others have not reached it for long enough, and back when it refutes that", () => {
    const { clock, accuse, refute, lost } = world();
    let changes = 0;
    using _listening = lost.onChange(() => changes++);
    const statuses = (): readonly string[] => lost.judge(members).map(({ status }) => status);
    clock.turn(60_000);
    accuse("a", presumedLostAccusers);
    accuse("b", presumedLostAccusers - 1);
    accuse("c", presumedLostAccusers);

    clock.turn(60_000 + presumedLostMs - 1);
    assert.deepEqual([statuses(), changes], [["alive", "alive", "left"], 0]);

    clock.turn(61_000 + presumedLostMs);
    assert.deepEqual([statuses(), changes], [["failed", "alive", "left"], 1]);

    refute("a");
    clock.turn(62_000 + presumedLostMs);
    assert.deepEqual([statuses(), changes], [["alive", "alive", "left"], 2]);
  });

  it("is reported as back when it was lost only between two polls", () => {
    const { clock, accuse, refute, lost } = world();
    let changes = 0;
    using _listening = lost.onChange(() => changes++);
    clock.turn(1);
    accuse("a", presumedLostAccusers);
    clock.turn(1 + presumedLostMs);
    assert.deepEqual([lost.judge(members)[0]?.status, changes], ["failed", 0]);

    refute("a");
    clock.turn(1_001 + presumedLostMs);
    assert.equal(changes, 1);
  });
});
