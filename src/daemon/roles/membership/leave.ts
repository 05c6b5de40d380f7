import type { RaftConfiguration, RaftNode, RaftStatus } from "../../../cluster/raft/index.ts";
import { type Clock, type Logger, waitAtMost } from "../../../lib/platform/index.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import type { RpcBackend } from "../../../model/index.ts";
import type { GossipPools } from "../options.ts";

/** Timeout for each step of a graceful leave: the leadership transfer and the removal from Raft. */
const LEAVE_STEP_TIMEOUT_MS = 5_000;

interface LeaveServerOptions {
  readonly raft: Pick<RaftNode, "onConfiguration"> & {
    status(): Pick<RaftStatus, "id" | "configuration">;
  };
  /** Sends requests with the agent's own token. */
  readonly backend: RpcBackend;
  readonly pools: GossipPools | undefined;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Transfers leadership if this server is the leader. */
  readonly handOver: () => Promise<void>;
  /** How long to drain requests after leaving (`performance.leave_drain_time`). */
  readonly drainMs: number;
}

/**
 * Gracefully removes a server from its cluster: transfers leadership, leaves the gossip pools,
 * leaves the Raft configuration (unless it is the last voter) and drains requests. A failed step
 * does not block the next. Returns whether the server is known to be out of the configuration.
 */
export async function leaveAsServer({
  raft,
  backend,
  pools,
  clock,
  logger,
  handOver,
  drainMs,
}: LeaveServerOptions): Promise<boolean> {
  const step = async (what: string, run: () => Promise<void>): Promise<void> => {
    try {
      const finished = run().then(() => true);
      if (!(await waitAtMost(clock, LEAVE_STEP_TIMEOUT_MS, finished)))
        throw new KvorumError("timeout", `Timed out after ${LEAVE_STEP_TIMEOUT_MS} ms`);
    } catch (error) {
      logger.warn(`${what} while leaving`, { error });
    }
  };
  await step("Failed to transfer leadership", handOver);
  // Leave the pools first. Otherwise the leader would see a live server outside Raft and add it
  // back.
  await leaveGossipPools(pools);
  let isRemoved = false;
  await step("Failed to leave the Raft configuration", async () => {
    if (!hasOtherVoter(raft.status())) return;
    await leaveRaft(raft, backend);
    isRemoved = true;
  });
  if (pools !== undefined) await new Promise<void>((resolve) => clock.after(drainMs, resolve));
  const { id, configuration } = raft.status();
  return isRemoved || !hasServer(configuration, id);
}

export function hasOtherVoter({
  id,
  configuration,
}: Pick<RaftStatus, "id" | "configuration">): boolean {
  return configuration.servers.some((server) => server.id !== id && server.suffrage === "voter");
}

/** Gracefully leaves the gossip pools. Never rejects. */
export async function leaveGossipPools(pools: GossipPools | undefined): Promise<void> {
  await Promise.all([pools?.wan?.leave(), pools?.lan.leave()]);
}

/**
 * Removes this server from the Raft configuration. The leader may already have removed the server
 * after seeing it leave the gossip pool.
 */
async function leaveRaft(raft: LeaveServerOptions["raft"], backend: RpcBackend): Promise<void> {
  const { id, configuration } = raft.status();
  if (!hasServer(configuration, id)) return;
  try {
    await backend.call("Operator.RaftRemovePeer", {
      id,
      address: "",
      options: { datacenter: "", token: "" },
    });
  } catch (error) {
    if (
      !(error instanceof KvorumError) ||
      (error.code !== "unknown-server" && error.code !== "permission-denied")
    )
      throw error;
    // If the agent's token lacks permission, wait for the leader to remove this server. Stopping
    // earlier would leave an absent voter in the configuration.
    if (error.code === "permission-denied") await waitForRemoval(raft);
  }
}

function waitForRemoval(raft: LeaveServerOptions["raft"]): Promise<void> {
  return new Promise((resolve) => {
    const { id } = raft.status();
    const check = (configuration: RaftConfiguration): void => {
      if (hasServer(configuration, id)) return;
      subscription[Symbol.dispose]();
      resolve();
    };
    const subscription = raft.onConfiguration(check);
    check(raft.status().configuration);
  });
}

function hasServer({ servers }: RaftConfiguration, id: string): boolean {
  return servers.some((server) => server.id === id);
}
