// Lets a server that cannot reach the leader send its calls through a follower that can.

import { crashOnBug } from "../lib/util/assert.ts";
import { RPC_METHODS, type RpcBackend } from "../model/index.ts";
import type { ServerContext } from "./context.ts";
import type { ForwardTarget } from "./forward.ts";

const PROBE_TIMEOUT_MS = 250;

/** Returns a follower that can reach the leader, or `undefined` if this server can reach it. */
export async function findRelay({
  raft,
  rpc,
  leadership,
}: ServerContext): Promise<ForwardTarget | undefined> {
  if (leadership.isLeader || raft.fault !== undefined || raft.isInContact()) return undefined;
  const { id: self, leader, configuration } = raft.status();
  const others = configuration.servers.filter(
    ({ id }) => id !== self && id !== leader?.id && rpc.connectedTo(id),
  );
  const request = { datacenter: "", needsContact: true };
  const leaders = await Promise.all(
    others.map((server) =>
      rpc.call(server, "Status.Leader", request, { timeoutMs: PROBE_TIMEOUT_MS }).catch(crashOnBug),
    ),
  );
  return raft.isInContact()
    ? undefined
    : others.find((_, at) => leaders[at] && leaders[at] !== rpc.address);
}

/**
 * Returns the backend for other servers' calls. Only a follower that is in contact with its leader
 * forwards them again. Each further hop leads to a later term, so a call cannot loop.
 */
export function relayWhileInContact(
  { raft, leadership }: ServerContext,
  final: RpcBackend,
  forwarding: RpcBackend,
): RpcBackend {
  return {
    ...final,
    call(method, request, onCancel) {
      const isRelayed =
        !leadership.isLeader && RPC_METHODS[method].by !== "asked" && raft.isInContact();
      return (isRelayed ? forwarding : final).call(method, request, onCancel);
    },
  };
}
