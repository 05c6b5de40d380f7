import type { NodeAclCredentials } from "../../model/workload/index.ts";
import type { ConfigOverride, RuntimeConfig } from "../config/index.ts";
import type { MembershipState } from "./membership.ts";

/** The settings that determine an agent's cluster. Swarm commands override them. */
const CLUSTER_SETTINGS = [
  "server",
  "bootstrap",
  "bootstrap_expect",
  "start_join",
  "retry_join",
  "start_join_wan",
  "retry_join_wan",
  "encrypt",
];

/**
 * Returns the configuration override for a membership state. `id` preserves the agent's node ID
 * when there is no data directory.
 */
export function buildConfigOverride(
  state: MembershipState,
  { id }: { readonly id: string },
): ConfigOverride | undefined {
  const own = id === "" ? {} : { node_id: id };
  if (state === "configured") return undefined;
  if (state === "alone" || state === "locked")
    return { drop: CLUSTER_SETTINGS, defaults: {}, settings: { ...own, server: false } };
  const { role, datacenter, founds, servers, gossipKey, access } = state;
  return {
    drop: [...CLUSTER_SETTINGS, "datacenter"],
    hostName: state.nodeName,
    // Swarm defaults: a stopped node stays a member and resumes its tasks. A manager becomes a
    // voter as soon as it has caught up, and remains one until it is demoted or removed.
    defaults: {
      leave_on_terminate: false,
      skip_leave_on_interrupt: true,
      performance: { leave_drain_time: "0s" },
      autopilot: { server_stabilization_time: "0s", cleanup_dead_servers: false },
      ...(access === undefined ? {} : { acl: accessDefaults(access) }),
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

function accessDefaults({ needsHost = false }: NodeAclCredentials): ConfigOverride["defaults"] {
  return { enable_host_policy: needsHost };
}

function accessSettings({
  secretId,
  joinVersion,
  defaultPolicy,
  needsKeyList,
}: NodeAclCredentials): ConfigOverride["settings"] {
  // Only the bootstrap node has an empty `joinVersion`. Its token is also configured as the master
  // token, which the first leader installs.
  const tokens = joinVersion === "" ? { agent: secretId, master: secretId } : { agent: secretId };
  return {
    enabled: true,
    default_policy: defaultPolicy,
    enable_key_list_policy: needsKeyList,
    tokens,
  };
}

/** Reports whether the configuration alone makes the agent a cluster member. */
export function isConfiguredToJoin({ server, join }: RuntimeConfig): boolean {
  return server || join.startJoin.length + join.retryJoin.length + join.lookups.length > 0;
}
