import type { NodeAccess } from "../../model/index.ts";
import type { Override, RuntimeConfig } from "../config/index.ts";
import type { MembershipState } from "./membership.ts";

/** Settings that say with whom an agent is; a command that takes it elsewhere makes them void. */
const PLACE = ["server", "bootstrap", "bootstrap_expect", "start_join", "retry_join", "start_join_wan", "retry_join_wan", "encrypt"];

/** What a standing changes in the configuration. `id`: of the agent, which stays the same where no data directory keeps it. */
export function overrideOf(state: MembershipState, { id }: { readonly id: string }): Override | undefined {
  const own = id === "" ? {} : { node_id: id };
  if (state === "configured") return undefined;
  if (state === "alone" || state === "locked") return { drop: PLACE, defaults: {}, settings: { ...own, server: false } };
  const { role, datacenter, founds, servers, gossipKey, access } = state;
  return {
    drop: [...PLACE, "datacenter"],
    // A node that is stopped stays a node: its tasks are its own to go on with. A swarm should have a leader again within a second or two.
    // A manager counts as soon as it has caught up, and until it is demoted or removed.
    defaults: {
      leave_on_terminate: false,
      skip_leave_on_interrupt: true,
      performance: { raft_multiplier: 2, leave_drain_time: "0s" },
      autopilot: { server_stabilization_time: "0s", cleanup_dead_servers: false },
    },
    settings: {
      ...own,
      datacenter,
      server: role === "manager",
      retry_join: servers,
      retry_interval: "2s",
      ...(founds ? { bootstrap: true } : {}),
      ...(gossipKey === "" ? {} : { encrypt: gossipKey }),
      ...(access === undefined ? {} : { acl: accessSettings(access) }),
    },
  };
}

function accessSettings({ secretId, joinVersion, defaultPolicy, needsKeyList, needsHost }: NodeAccess): Override["settings"] {
  // Nobody but the founder has a token without a join token behind it: with that one the first leader begins.
  const tokens = joinVersion === "" ? { agent: secretId, master: secretId } : { agent: secretId };
  // The agent's own files may ask for more than its cluster did when it joined.
  const host = needsHost === true ? { enable_host_policy: true } : {};
  return { enabled: true, default_policy: defaultPolicy, enable_key_list_policy: needsKeyList, ...host, tokens };
}

/** Whether files and flags make an agent a member of a cluster. */
export function joinsByItself({ server, join }: RuntimeConfig): boolean {
  return server || join.startJoin.length > 0 || join.retryJoin.length > 0;
}
