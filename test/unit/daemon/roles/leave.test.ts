import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { RaftConfiguration } from "../../../../src/cluster/raft/index.ts";
import { leaveAsServer } from "../../../../src/daemon/roles/membership/leave.ts";
import type { Logger } from "../../../../src/lib/platform/index.ts";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import { asNodeId } from "../../../../src/lib/util/ids.ts";
import type { RpcBackend } from "../../../../src/model/index.ts";
import { ManualClock } from "../../../support/manual-clock.ts";

const servers = (...names: readonly string[]): RaftConfiguration => ({
  servers: names.map((name) => ({
    id: asNodeId(name),
    name,
    address: `${name}:8300`,
    suffrage: "voter",
  })),
});

/**
 * Starts a graceful leave for server `b` in a two-server cluster. The server's token lacks
 * permission to remove Raft peers.
 */
function startLeave() {
  let configuration = servers("a", "b");
  const clock = new ManualClock();
  const warnings: string[] = [];
  const logger: Logger = {
    trace() {},
    debug() {},
    info() {},
    warn: (text) => warnings.push(text),
    error() {},
    named: () => logger,
  };
  const listeners = new Set<(configuration: RaftConfiguration) => void>();
  const raft = {
    status: () => ({ id: asNodeId("b"), configuration }),
    onConfiguration: (listener: (configuration: RaftConfiguration) => void) => {
      listeners.add(listener);
      return { [Symbol.dispose]: () => void listeners.delete(listener) };
    },
  };
  const denied = (): Promise<never> =>
    Promise.reject(new KvorumError("permission-denied", "Permission denied"));
  const backend: RpcBackend = { call: denied, saveSnapshot: denied, restoreSnapshot: denied };
  let hasLeft = false;
  const left = leaveAsServer({
    raft,
    backend,
    pools: undefined,
    clock,
    logger,
    handOver: async () => undefined,
    drainMs: 0,
  }).then(() => (hasLeft = true));
  const put = (next: RaftConfiguration): void => {
    configuration = next;
    for (const listener of [...listeners]) listener(next);
  };
  return { clock, warnings, left, put, gone: () => hasLeft };
}

const settled = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

describe("leaving without permission to remove a Raft peer", () => {
  it("waits until the leader has removed the server", async () => {
    const { warnings, left, put, gone } = startLeave();
    await settled();
    put(servers("a", "b", "c"));
    await settled();
    assert.equal(gone(), false);
    put(servers("a", "c"));
    await left;
    assert.deepEqual(warnings, []);
  });

  it("times out with a warning if the leader does not remove the server", async () => {
    const { clock, warnings, left } = startLeave();
    await settled();
    clock.advanceTo(5_000);
    await left;
    assert.deepEqual(warnings, ["Failed to leave the Raft configuration while leaving"]);
  });
});
