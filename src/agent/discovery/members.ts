import { HIDDEN_TAGS, type PoolMember, toSerfStatusCode } from "../../cluster/gossip/index.ts";
import type { AgentMember } from "../../model/index.ts";

/** Converts a pool member to the format of Consul's `agent/members` API. */
export function toAgentMember({
  name,
  ip,
  port,
  tags,
  status,
  protocol,
  delegate,
}: PoolMember): AgentMember {
  return {
    name,
    address: ip,
    port,
    tags: Object.fromEntries([...tags].filter(([tag]) => !HIDDEN_TAGS.includes(tag))),
    status: toSerfStatusCode(status),
    protocolMin: protocol.min,
    protocolMax: protocol.max,
    protocolCur: protocol.current,
    delegateMin: delegate.min,
    delegateMax: delegate.max,
    delegateCur: delegate.current,
  };
}
