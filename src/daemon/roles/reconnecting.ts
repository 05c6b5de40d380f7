import type { GossipService } from "../../cluster/gossip/index.ts";
import type { RaftNode } from "../../cluster/raft/index.ts";
import type { RpcTransport } from "../../cluster/rpc/index.ts";
import {
  formatAddress,
  getDelayUntilNextPeriodMs,
  type Platform,
  parseAddress,
  RecurringTask,
} from "../../lib/platform/index.ts";
import type { GossipMemberSource } from "./membership/member-source.ts";

/**
 * Interval at which a server looks for peers that are marked as failed in gossip but are still
 * connected over RPC.
 */
const SERVER_RECONNECT_INTERVAL_MS = 2_000;

interface ReconnectOptions {
  readonly lan: GossipService;
  readonly agents: GossipMemberSource;
  readonly rpc: Pick<RpcTransport, "connectedTo">;
  readonly raft: Pick<RaftNode, "status">;
  readonly platform: Pick<Platform, "clock" | "jobs" | "log">;
}

/**
 * Sends a gossip join to each server that is connected to this one over RPC but is not alive in the
 * gossip pool. There are two such cases.
 *
 * After a partition, a server may still be marked as failed, because RPC reconnects within a second
 * while gossip waits for its reconnect timer.
 *
 * A server that was killed before saving its member list knows no gossip addresses and appears only
 * in the Raft configuration. Such a server is assumed to use the same gossip port as this one.
 */
export function rejoinConnectedServers({
  lan,
  agents,
  rpc,
  raft,
  platform: { clock, jobs, log },
}: ReconnectOptions): Disposable {
  const rejoin = async (): Promise<void> => {
    const reconnected = agents
      .members()
      .filter(({ id, server, status }) => server && status === "failed" && rpc.connectedTo(id));
    const failed = reconnected.flatMap(({ name }) => {
      const member = lan.member(name);
      return member === undefined ? [] : [`${name}/${formatAddress(member.ip, member.port)}`];
    });
    const { id: ownId, configuration } = raft.status();
    const { port } = parseAddress(lan.address);
    const unknown = configuration.servers
      .filter(
        ({ id, name }) => id !== ownId && lan.member(name) === undefined && rpc.connectedTo(id),
      )
      .map(({ name, address }) => `${name}/${formatAddress(parseAddress(address).host, port)}`);
    const addresses = [...failed, ...unknown];
    if (addresses.length > 0 && !lan.stopped) await lan.join(addresses);
  };
  const task = new RecurringTask({
    clock,
    job: jobs.add({ name: "server reconnection" }),
    run: rejoin,
    pauseMs: () => getDelayUntilNextPeriodMs(clock.now(), SERVER_RECONNECT_INTERVAL_MS),
    failed: (error) => log.logger.warn("Failed to rejoin the connected servers", { error }),
  });
  task.next(SERVER_RECONNECT_INTERVAL_MS);
  return task;
}
