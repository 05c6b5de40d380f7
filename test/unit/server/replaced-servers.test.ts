import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { ServerContext } from "../../../src/server/context.ts";
import { getRaftConfiguration, removePeer } from "../../../src/server/endpoints/operator.ts";
import { WRITE } from "../cluster/rpc/helpers.ts";

const ADDRESS = "10.0.0.1:8300";

/** Creates a context in which a live, renamed server has the address of a dead one. */
function createContext(changes: unknown[] = []): ServerContext {
  const servers = ["live", "dead"].map((id) => ({
    id,
    name: id,
    address: ADDRESS,
    suffrage: "voter",
  }));
  const members = [
    { id: "live", name: "renamed", status: "alive" },
    { id: "dead", name: "dead", status: "failed" },
  ];
  // The context has only what these endpoints read.
  return {
    settings: { id: "leader" },
    logger: { warn: () => undefined },
    leadership: { view: {} },
    members: { servers: () => members },
    raft: {
      status: () => ({ configuration: { servers } }),
      changeMembership: async (change: unknown) => void changes.push(change),
    },
  } as unknown as ServerContext;
}

describe("Raft peers after a replacement", () => {
  it("lists a renamed server under its current name", () => {
    const names = getRaftConfiguration(createContext()).servers.map(({ node }) => node);
    assert.deepEqual(names, ["renamed", "dead"]);
  });

  it("removes the dead server when two have the requested address", async () => {
    const changes: unknown[] = [];
    await removePeer(createContext(changes), {
      id: "",
      address: ADDRESS,
      byAddress: true,
      options: WRITE,
    });
    assert.deepEqual(changes, [{ kind: "remove", id: "dead" }]);
  });
});
