import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { asNodeId } from "../../../src/lib/util/ids.ts";
import type { ServerContext } from "../../../src/server/context.ts";
import { admit, newcomers } from "../../../src/server/leader/admission.ts";
import type { Member } from "../../../src/server/ports.ts";

const memberOf = (name: string): Member => ({
  ...{ id: asNodeId(`id of ${name}`), name, status: "alive", address: "10.0.0.2:8300", server: true, voter: true },
  ...{ failedForMs: 0, version: "", expect: 0, bootstrap: false },
});

/** The leader of a cluster that went on alone, with a member of before in its pool. */
function alone(removedAgents: Readonly<Record<string, number>>) {
  const [leader, other] = [memberOf("a"), memberOf("b")];
  const added: string[] = [];
  const warnings: string[] = [];
  const stats = { id: other.id, name: other.name, address: other.address, empty: false, servers: [leader.id, other.id] };
  const context = {
    state: { swarm: { view: () => ({ cluster: { removedAgents } }) } },
    members: { servers: () => [leader, other] },
    raft: {
      status: () => ({ configuration: { servers: [leader] }, peers: [] }),
      changeMembership: async ({ kind, id }: { readonly kind: string; readonly id: string }) => void added.push(`${kind} ${id}`),
    },
    logVersions: { checkCanJoin: () => undefined },
    rpc: { call: async () => stats },
    logger: { info: () => undefined, debug: () => undefined, warn: (_: string, { error }: { readonly error: string }) => warnings.push(error) },
  } as unknown as ServerContext;
  return { context, other, added, warnings };
}

describe("a server in the pool that is not in raft's configuration", () => {
  it("is taken in again when it was only away", async () => {
    const { context, other, added } = alone({ "id of c": 1 });
    assert.deepEqual(newcomers(context), [other]);
    await admit(context, other, new Map());
    assert.deepEqual(added, ["add-learner id of b"]);
  });

  it("stays out after node rm, and the log says so once", async () => {
    const { context, other, added, warnings } = alone({ "id of b": 1 });
    const told = new Map<string, string>();
    for (let round = 0; round < 3; round++) await admit(context, other, told);
    assert.deepEqual(added, []);
    assert.deepEqual(warnings, ["It was removed from the swarm: let it leave, then join with a token"]);
  });
});
