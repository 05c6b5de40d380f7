import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { LeadershipStatus } from "../../../../src/cluster/raft/index.ts";
import { asNodeId } from "../../../../src/lib/util/ids.ts";
import { hasErrorCode, startSingleServer, startThreeServers, voter } from "./groups.ts";

describe("startRaft, membership and leadership transfer", () => {
  it("adds a learner, promotes it and removes another server", async () => {
    const { world, leader, others } = await startThreeServers();
    await world.finish(world.propose(leader, "x"));
    await world.start("d");
    const node = world.node(leader);
    await world.finish(
      node.changeMembership({
        kind: "add-learner",
        id: asNodeId("d"),
        address: "d:8300",
        name: "d",
      }),
    );
    await world.until(() => world.at("d").machine.list.length === 1);
    await world.clock.run(700);
    await world.finish(node.changeMembership({ kind: "promote", id: asNodeId("d") }));
    await world.finish(node.changeMembership({ kind: "remove", id: asNodeId(others[0] ?? "") }));
    assert.deepEqual(
      node.status().configuration.servers.map((server) => [server.id, server.suffrage]).length,
      3,
    );
    await assert.rejects(
      world.finish(node.changeMembership({ kind: "remove", id: asNodeId("zz") })),
      hasErrorCode("not-found"),
    );
  });

  it("completes a no-op change without appending an entry", async () => {
    const { world, leader, others } = await startThreeServers();
    const index = world.node(leader).status().lastLogIndex;
    const [name = ""] = others;
    await world.finish(
      world.node(leader).changeMembership({
        kind: "add-learner",
        id: asNodeId(name),
        address: `${name}:8300`,
        name,
      }),
    );
    assert.equal(world.node(leader).status().lastLogIndex, index);
  });

  it("transfers leadership to the requested server and resolves once it leads", async () => {
    const { world, leader, others } = await startThreeServers();
    const [to = ""] = others;
    await world.clock.run(60);
    await world.finish(world.node(leader).transferLeadership(asNodeId(to)));
    assert.equal(world.node(leader).status().leader?.id, to);
    assert.equal(world.node(to).status().role, "leader");
    await world.finish(world.node(to).transferLeadership(asNodeId(to)));
    await assert.rejects(
      world.finish(world.node(leader).transferLeadership()),
      hasErrorCode("not-leader"),
    );
  });

  it("rejects with timeout when a transfer fails", async () => {
    const { world, leader, others } = await startThreeServers();
    const [to = ""] = others;
    world.cut.add(`${leader}>${to}`);
    await assert.rejects(
      world.finish(world.node(leader).transferLeadership(asNodeId(to))),
      hasErrorCode("timeout"),
    );
    world.cut.clear();
    assert.equal(await world.finish(world.propose(await world.leader(), "x")), 1);
  });

  it("notifies listeners of leadership and configuration changes", async () => {
    const { world, leader, others } = await startThreeServers();
    const [to = ""] = others;
    const views: LeadershipStatus[] = [];
    const sizes: number[] = [];
    using leadership = world.node(to).onLeadership((view) => views.push(view));
    using configuration = world
      .node(to)
      .onConfiguration(({ servers }) => sizes.push(servers.length));
    await world.clock.run(60);
    await world.finish(world.node(leader).transferLeadership(asNodeId(to)));
    await world.clock.run(60);
    await world.finish(world.node(to).changeMembership({ kind: "remove", id: asNodeId(leader) }));
    assert.deepEqual(
      views.map((view) => view.role),
      ["candidate", "leader"],
    );
    assert.equal(views.at(-1)?.leader?.address, `${to}:8300`);
    assert.deepEqual(sizes, [2]);
    leadership[Symbol.dispose]();
    configuration[Symbol.dispose]();
  });

  it("bootstraps only when the log is empty", async () => {
    const world = await startSingleServer();
    await assert.rejects(
      world.finish(world.node("a").bootstrap([voter("a")])),
      hasErrorCode("conflict"),
    );
  });
});
