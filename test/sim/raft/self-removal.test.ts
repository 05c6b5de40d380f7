import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { NO_FAULTS } from "../fault-profile.ts";
import { runRaftWorld } from "./run-world.ts";

describe("a leader that removes itself", () => {
  it("remains leader until its removal commits, and then reports success (Raft thesis §4.2.2)", () =>
    runRaftWorld({ seed: 3, servers: 3, weather: NO_FAULTS }, async (world) => {
      await world.run(200);
      const leader = world.servers.find((server) => server.node?.status().role === "leader");
      let outcome = "nothing";
      leader?.node?.changeMembership({ kind: "remove", id: leader.id }).then(
        () => {
          outcome = "done";
        },
        (error: unknown) => {
          outcome = String(error);
        },
      );

      await world.scheduler.run(2_000);

      assert.equal(outcome, "done");
      assert.equal(leader?.node?.status().role, "follower");
    }));
});

describe("a leader that removes the only other voter", () => {
  it("confirms the reads that were waiting for that voter", () =>
    runRaftWorld({ seed: 3, servers: 2, weather: NO_FAULTS }, async (world) => {
      await world.run(200);
      const leader = world.servers.find((server) => server.node?.status().role === "leader");
      const other = world.servers.find((server) => server !== leader) ?? assert.fail();
      const node = leader?.node ?? assert.fail();
      other.crash(true);
      let isConfirmed = false;
      void node.readBarrier().then(() => {
        isConfirmed = true;
      });
      await world.scheduler.run(5);

      void node.changeMembership({ kind: "remove", id: other.id });
      await world.scheduler.run(2_000);

      assert.ok(isConfirmed);
    }));
});
