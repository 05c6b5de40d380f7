import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { NodeNetworks } from "../../../../../../src/model/workload/index.ts";
import { ContainerAddressTracker } from "../../../../../../src/workloads/agent/network/overlay/local-addresses.ts";
import { ManualClock } from "../../../../../support/manual-clock.ts";

const attachNode = (): Promise<void> => Promise.resolve();

describe("ContainerAddressTracker", () => {
  const containers = [
    { nodeId: "n1", address: "10.0.1.5/24" },
    { nodeId: "n1", address: "10.0.1.6/24" },
    { nodeId: "n2", address: "10.0.1.7/24" },
  ];
  const network = { id: "app", containers };
  const output = {
    attachable: [network],
    networks: [{ network, members: { n1: ["10.0.1.2"] } }],
  } as unknown as NodeNetworks;

  it("releases the addresses of standalone containers as soon as a server is reachable", async () => {
    const released: string[] = [];
    let unreachable = false;
    const detach = async (_network: string, address: string): Promise<void> => {
      if (unreachable) throw new Error("nobody there");
      released.push(address);
    };
    const own = new ContainerAddressTracker({
      clock: new ManualClock(),
      cluster: () => ({ nodeId: "n1", attachNode, attach: async () => "10.0.1.8/24", detach }),
      getLatestNetworks: () => output,
    });
    own.expect("app", "10.0.1.3");
    assert.deepEqual(
      ["10.0.1.2", "10.0.1.3", "10.0.1.5"].map((address) => own.isTaskAddress("app", address)),
      [true, true, false],
    );
    for (const task of ["10.0.1.2", "10.0.1.3"]) await own.release("app", task);
    assert.deepEqual(released, []);
    unreachable = true;
    await assert.rejects(own.release("app", "10.0.1.5"));
    unreachable = false;
    await own.flushReleases();
    assert.deepEqual(released, ["10.0.1.5"]);
  });

  it("reserves a task's address for a minute after its container stops, to allow a restart", async () => {
    const clock = new ManualClock();
    const own = new ContainerAddressTracker({
      clock,
      cluster: () => ({
        nodeId: "n1",
        attachNode,
        attach: async () => "",
        detach: async () => undefined,
      }),
      getLatestNetworks: () => output,
    });
    own.expect("app", "10.0.1.3");
    await own.release("app", "10.0.1.3");
    // This container was started by a previous run of the agent.
    await own.release("closed", "10.0.2.3");
    await own.release("app", "10.0.1.5"); // This container does not belong to a task.
    const granted = () => [
      own.isTaskAddress("app", "10.0.1.3"),
      own.isTaskAddress("closed", "10.0.2.3"),
      own.isTaskAddress("app", "10.0.1.5"),
    ];
    assert.deepEqual(granted(), [true, true, false]);
    clock.advanceTo(61_000);
    assert.deepEqual(granted(), [false, false, false]);
  });

  it("releases the addresses of containers that exited while the agent was down", async () => {
    const released: string[] = [];
    const detach = async (_network: string, address: string): Promise<void> =>
      void released.push(address);
    const own = new ContainerAddressTracker({
      clock: new ManualClock(),
      cluster: () => ({ nodeId: "n1", attachNode, attach: async () => "10.0.1.5/24", detach }),
      getLatestNetworks: () => output,
    });
    // This container has just started, so the engine does not list it yet.
    await own.allocate("app", "");
    await own.keepOnly("app", new Set());
    assert.deepEqual(released, ["10.0.1.6"]);
  });
});
