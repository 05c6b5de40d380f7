import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { LeadershipStatus, RaftNode } from "../../../src/cluster/raft/index.ts";
import { ProposalTracker } from "../../../src/cluster/raft/proposals.ts";
import { DeadlineScheduler } from "../../../src/cluster/rpc/index.ts";
import { KvorumError } from "../../../src/lib/util/errors.ts";
import { asNodeId, asTerm } from "../../../src/lib/util/ids.ts";
import { createUpgradeRequiredError } from "../../../src/model/index.ts";
import { CallCancellation } from "../../../src/server/cancel.ts";
import { LeaderForwarder } from "../../../src/server/forward.ts";
import { LeadershipTracker } from "../../../src/server/leadership.ts";
import { ManualClock } from "../../support/manual-clock.ts";

const A = { id: asNodeId("a"), address: "a:1" };
const B = { id: asNodeId("b"), address: "b:1" };

/** A follower whose view of the leader is controlled by the test. */
class Follower {
  readonly clock = new ManualClock();
  readonly forwarder: LeaderForwarder;
  relay: typeof B | undefined;
  #notify: (view: LeadershipStatus) => void = () => undefined;

  constructor(leader: LeadershipStatus["leader"]) {
    const raft = {
      status: () => ({ role: "follower", term: asTerm(1), leader }),
      onLeadership: (listener: (view: LeadershipStatus) => void) => {
        this.#notify = listener;
        return { [Symbol.dispose]: () => undefined };
      },
      onConfiguration: () => ({ [Symbol.dispose]: () => undefined }),
    } as unknown as RaftNode;
    this.forwarder = new LeaderForwarder({
      leadership: new LeadershipTracker(raft, this.clock),
      deadlines: new DeadlineScheduler(this.clock),
      clock: this.clock,
      random: { int: () => 0, bytes: (count) => new Uint8Array(count) },
      holdMs: 7_000,
      findRelay: async () => this.relay,
      forwarded: { add: () => undefined },
    });
  }

  setLeader(leader: LeadershipStatus["leader"], role: LeadershipStatus["role"] = "follower"): void {
    this.#notify({ role, term: asTerm(2), leader });
  }

  async advanceTo(to: number): Promise<void> {
    this.clock.advanceTo(to);
    await new Promise((resolve) => setImmediate(resolve));
  }
}

/**
 * Creates a call with a scripted response for each server. A server that has no scripted response
 * never responds.
 */
function createCall(reads: boolean, responses: Readonly<Record<string, () => Promise<string>>>) {
  const requested: string[] = [];
  const cancel = new CallCancellation();
  const send = (server: string, onCancel?: (run: () => void) => void): Promise<string> => {
    requested.push(server);
    const response = responses[server];
    if (response !== undefined) return response();
    return new Promise((_resolve, reject) =>
      onCancel?.(() => reject(new KvorumError("unavailable", "Call cancelled"))),
    );
  };
  return {
    asked: requested,
    cancel,
    call: {
      runLocally: () => send("here"),
      runOnLeader: (leader: { readonly id: string }, onCancel: (run: () => void) => void) =>
        send(leader.id, onCancel),
      reads,
      cancel,
    },
  };
}

const failing = (code: ConstructorParameters<typeof KvorumError>[0]) => () =>
  Promise.reject(new KvorumError(code, `${code} there`));

describe("Forwarder", () => {
  it("reports an overload when the leader's proposal queue stays full", async () => {
    const follower = new Follower(A);
    const proposals = new ProposalTracker(1);
    const propose = () => proposals.add(Uint8Array.of(1), follower.clock.now()).then(String);
    void propose();
    const { call } = createCall(false, { a: propose });
    const failed = assert.rejects(follower.forwarder.run(call), {
      code: "no-leader",
      message: /too many pending writes/,
    });
    await follower.advanceTo(7_000);
    await failed;
  });

  it("reports that a server must be upgraded, rather than a missing leader", async () => {
    const follower = new Follower(A);
    const { call } = createCall(false, {
      a: () => Promise.reject(createUpgradeRequiredError("x")),
    });
    const failed = assert.rejects(follower.forwarder.run(call), /runs an older version/);
    await follower.advanceTo(7_000);
    await failed;
  });

  it("waits for a leader until the hold timeout, then fails with No cluster leader", async () => {
    const follower = new Follower(undefined);
    const { call, asked: requested } = createCall(false, {});
    const failed = assert.rejects(follower.forwarder.run(call), {
      code: "no-leader",
      message: "No cluster leader",
    });

    await follower.advanceTo(6_999);
    await follower.advanceTo(7_001);

    await failed;
    assert.deepEqual(requested, []);
  });

  it("proceeds as soon as a local or remote leader is elected", async () => {
    for (const [role, leader, server] of [
      ["leader", A, "here"],
      ["follower", B, "b"],
    ] as const) {
      const follower = new Follower(undefined);
      const { call, asked: requested } = createCall(false, {
        here: async () => "done",
        b: async () => "done",
      });
      const response = follower.forwarder.run(call);
      await follower.advanceTo(100);

      follower.setLeader(leader, role);

      assert.equal(await response, "done");
      assert.deepEqual(requested, [server]);
    }
  });

  it("retries a read but not a write when the outcome is unknown", async () => {
    const write = createCall(false, { a: failing("leadership-lost") });
    await assert.rejects(new Follower(A).forwarder.run(write.call), {
      code: "leadership-lost",
      message: "rpc error making call: leadership-lost there",
    });
    assert.deepEqual(write.asked, ["a"]);

    const follower = new Follower(A);
    const read = createCall(true, { a: failing("leadership-lost"), b: async () => "done" });
    const response = follower.forwarder.run(read.call);
    await follower.advanceTo(1);
    follower.setLeader(B);
    await follower.advanceTo(200);

    assert.equal(await response, "done");
    assert.deepEqual(read.asked.at(-1), "b");
  });

  it("retries a write that was rejected with not-leader", async () => {
    const follower = new Follower(A);
    const { call, asked: requested } = createCall(false, {
      a: failing("not-leader"),
      b: async () => "done",
    });
    const response = follower.forwarder.run(call);
    await follower.advanceTo(0);

    follower.setLeader(B);

    assert.equal(await response, "done");
    assert.deepEqual(requested, ["a", "b"]);
  });

  it("retries a blocked read on the new leader immediately", async () => {
    const follower = new Follower(A);
    const { call, asked: requested } = createCall(true, { b: async () => "done" });
    const response = follower.forwarder.run(call);
    await follower.advanceTo(60_000);

    follower.setLeader(B);
    await follower.advanceTo(60_001);
    await follower.advanceTo(60_200);

    assert.equal(await response, "done");
    assert.deepEqual(requested, ["a", "b"]);
  });

  it("returns a write with an identity to its agent when the leader changes", async () => {
    const follower = new Follower(A);
    const { call, asked } = createCall(false, { b: async () => "done twice" });
    const response = follower.forwarder.run({ ...call, hasWriteId: true });
    const failed = assert.rejects(response, { code: "leadership-lost" });
    follower.setLeader(B);
    await follower.advanceTo(1);
    await failed;
    assert.deepEqual(asked, ["a"]);
  });

  it("lets a write without an identity wait for the former leader's response", async () => {
    const follower = new Follower(A);
    const response = follower.forwarder.run({
      ...createCall(false, {}).call,
      runOnLeader: (_leader, onCancel) =>
        new Promise<string>((resolve, reject) => {
          follower.clock.after(2_000, () => resolve("done"));
          onCancel(() => reject(new KvorumError("unavailable", "Call cancelled")));
        }),
    });
    follower.setLeader(B);
    await follower.advanceTo(2_000);
    assert.equal(await response, "done");
  });

  for (const leader of [A, undefined])
    it(`sends a call through a relay if the leader is ${leader ? "silent" : "unknown"}`, async () => {
      const follower = new Follower(leader);
      follower.relay = B;
      const response = follower.forwarder.run(createCall(true, { b: async () => "done" }).call);
      for (let ms = 0; ms < 1_000; ms += 50) await follower.advanceTo(ms);
      assert.equal(await Promise.race([response, "pending"]), "done");
    });

  it("does not retry a write after the hold timeout, even if the last attempt was slow", async () => {
    const follower = new Follower(A);
    let rejectCall: (error: Error) => void = () => undefined;
    const { call, asked: requested } = createCall(false, {
      a: () => new Promise((_resolve, reject) => (rejectCall = reject)),
    });
    const failed = assert.rejects(follower.forwarder.run(call), { code: "no-leader" });
    await follower.advanceTo(8_000);

    rejectCall(new KvorumError("not-leader", "at last"));

    await failed;
    assert.deepEqual(requested, ["a"]);
  });

  it("stops when the client cancels", async () => {
    const follower = new Follower(A);
    const { call, cancel, asked: requested } = createCall(true, {});
    const failed = assert.rejects(follower.forwarder.run(call), { code: "unavailable" });
    await follower.advanceTo(10);

    cancel.fire();

    await failed;
    assert.deepEqual(requested, ["a"]);
  });
});
