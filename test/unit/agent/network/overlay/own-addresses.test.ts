import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { OwnAddresses } from "../../../../../src/agent/network/overlay/own-addresses.ts";
import type { NodeNetworks } from "../../../../../src/model/index.ts";
import { HandClock } from "../../../../support/hand-clock.ts";

describe("addresses of a node's containers", () => {
  const containers = [
    { nodeId: "n1", address: "10.0.1.5/24" },
    { nodeId: "n1", address: "10.0.1.6/24" },
    { nodeId: "n2", address: "10.0.1.7/24" },
  ];
  const network = { id: "app", containers };
  const said = { attachable: [network], networks: [{ network, members: { n1: ["10.0.1.2"] } }] } as unknown as NodeNetworks;

  it("go back to the cluster unless they are a task's, as soon as it can be asked", async () => {
    const back: string[] = [];
    let away = false;
    const detach = async (_network: string, address: string): Promise<void> => {
      if (away) throw new Error("nobody there");
      back.push(address);
    };
    const own = new OwnAddresses({ clock: new HandClock(), cluster: () => ({ nodeId: "n1", attach: async () => "10.0.1.8/24", detach }), said: () => said });
    own.expect("app", "10.0.1.3");
    assert.deepEqual(
      ["10.0.1.2", "10.0.1.3", "10.0.1.5"].map((address) => own.isOfTask("app", address)),
      [true, true, false],
    );
    for (const task of ["10.0.1.2", "10.0.1.3"]) await own.giveBack("app", task);
    assert.deepEqual(back, []);
    away = true;
    await assert.rejects(own.giveBack("app", "10.0.1.5"));
    away = false;
    await own.settle();
    assert.deepEqual(back, ["10.0.1.5"]);
  });

  it("stay with a task's container for a minute after it stops, so that it can be restarted", async () => {
    const clock = new HandClock();
    const own = new OwnAddresses({ clock, cluster: () => ({ nodeId: "n1", attach: async () => "", detach: async () => undefined }), said: () => said });
    own.expect("app", "10.0.1.3");
    await own.giveBack("app", "10.0.1.3");
    await own.giveBack("closed", "10.0.2.3"); // started by a previous run of the agent
    await own.giveBack("app", "10.0.1.5"); // not a task
    const granted = () => [own.isOfTask("app", "10.0.1.3"), own.isOfTask("closed", "10.0.2.3"), own.isOfTask("app", "10.0.1.5")];
    assert.deepEqual(granted(), [true, true, false]);
    clock.turn(61_000);
    assert.deepEqual(granted(), [false, false, false]);
  });

  it("are free when their containers ended while the agent was away", async () => {
    const back: string[] = [];
    const detach = async (_network: string, address: string): Promise<void> => void back.push(address);
    const own = new OwnAddresses({ clock: new HandClock(), cluster: () => ({ nodeId: "n1", attach: async () => "10.0.1.5/24", detach }), said: () => said });
    await own.take("app", ""); // it has started since, and the engine does not show it yet
    await own.keepOnly("app", new Set());
    assert.deepEqual(back, ["10.0.1.6"]);
  });
});
