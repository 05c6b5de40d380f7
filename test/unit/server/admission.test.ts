import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { asNodeId } from "../../../src/lib/util/ids.ts";
import type { ServerContext } from "../../../src/server/context.ts";
import type { Member } from "../../../src/server/interfaces.ts";
import { admitServer, findJoiningServers } from "../../../src/server/leader/autopilot.ts";

const createMember = (name: string): Member => ({
  ...{
    id: asNodeId(`id of ${name}`),
    name,
    status: "alive",
    address: "10.0.0.2:8300",
    server: true,
    voter: true,
  },
  ...{ failedAtMs: 0, version: "", expect: 0, bootstrap: false },
});

/**
 * Creates the leader of a single-server cluster whose gossip pool still contains a former server.
 */
function createLoneLeader(removedAgents: Readonly<Record<string, number>>) {
  const [leader, other] = [createMember("a"), createMember("b")];
  const added: string[] = [];
  const warnings: string[] = [];
  const stats = {
    id: other.id,
    name: other.name,
    address: other.address,
    empty: false,
    servers: [leader.id, other.id],
  };
  const context = {
    state: { workloads: { view: () => ({ cluster: { removedAgents } }) } },
    members: { servers: () => [leader, other] },
    raft: {
      status: () => ({ configuration: { servers: [leader] }, peers: [] }),
      changeMembership: async ({ kind, id }: { readonly kind: string; readonly id: string }) =>
        void added.push(`${kind} ${id}`),
    },
    logVersions: { checkCanJoin: () => undefined },
    rpc: { call: async () => stats },
    logger: {
      info: () => undefined,
      debug: () => undefined,
      warn: (_: string, { error }: { readonly error: string }) => warnings.push(error),
    },
  } as unknown as ServerContext;
  return { context, other, added, warnings, stats };
}

describe("a server in the gossip pool but not in the Raft configuration", () => {
  it("is added back if its node was not removed from the swarm", async () => {
    const { context, other, added } = createLoneLeader({ "id of c": 1 });
    assert.deepEqual(findJoiningServers(context), [other]);
    await admitServer(context, other, new Map());
    assert.deepEqual(added, ["add-learner id of b"]);
  });

  it("is force-left instead of added to Raft if it reports that it has left the pool", async () => {
    const { context, other, added, stats } = createLoneLeader({});
    Object.assign(stats, { hasLeft: true });
    const left: string[] = [];
    context.members.forceLeave = async (name) => void left.push(name);
    await admitServer(context, other, new Map());
    assert.deepEqual({ added, left }, { added: [], left: ["b"] });
  });

  it("is rejected after node rm, with a single warning", async () => {
    const { context, other, added, warnings } = createLoneLeader({ "id of b": 1 });
    const loggedErrors = new Map<string, string>();
    for (let round = 0; round < 3; round++) await admitServer(context, other, loggedErrors);
    assert.deepEqual(added, []);
    assert.deepEqual(warnings, [
      "The server was removed from the swarm. It must leave and then rejoin with a join token",
    ]);
  });
});
