import type { JsonValue } from "../../lib/util/json.ts";
import type { RunningAgent, RunningClient, RunningServer } from "./options.ts";
import { CONSUL_VERSION } from "./version.ts";

/**
 * Returns the statistics that `consul info` prints, all as strings. Unlike in Consul, the `runtime`
 * section has no goroutine count.
 */
export function buildAgentStats(
  agent: RunningServer | RunningClient,
  runtime: Readonly<Record<string, string>> = {},
): Readonly<Record<string, JsonValue>> {
  return {
    agent: getLocalStats(agent),
    build: { prerelease: "", revision: "", version: CONSUL_VERSION },
    ...("raft" in agent
      ? getServerStats(agent)
      : {
          consul: { acl: "disabled", known_servers: String(agent.knownServers()), server: "false" },
        }),
    runtime: { ...runtime },
    ...getPoolStats(agent),
  };
}

function getLocalStats({ local }: RunningAgent): Readonly<Record<string, string>> {
  const { monitors = 0, ttls = 0, checks = 0, services = 0 } = local?.counts ?? {};
  return {
    check_monitors: String(monitors),
    check_ttls: String(ttls),
    checks: String(checks),
    services: String(services),
  };
}

function getPoolStats({ pools }: RunningAgent): Readonly<Record<string, JsonValue>> {
  if (pools === undefined) return {};
  return {
    serf_lan: { ...pools.lan.stats() },
    ...(pools.wan === undefined ? {} : { serf_wan: { ...pools.wan.stats() } }),
  };
}

/**
 * Maps Raft roles to Consul's state names. Consul has no pre-vote, so a pre-candidate is shown as a
 * candidate.
 */
const STATES = {
  leader: "Leader",
  follower: "Follower",
  candidate: "Candidate",
  "pre-candidate": "Candidate",
} as const;

function getServerStats(node: RunningServer): Readonly<Record<string, JsonValue>> {
  const raft = node.raft.status();
  const { configuration } = raft;
  const servers = configuration.servers.map(
    (server) =>
      `{Suffrage:${server.suffrage === "voter" ? "Voter" : "Nonvoter"} ID:${server.id} Address:${server.address}}`,
  );
  const datacenters = new Set([
    node.datacenter,
    ...(node.pools?.wan?.members() ?? []).flatMap(({ tags }) => tags.get("dc") ?? []),
  ]);
  return {
    consul: {
      acl: "disabled",
      bootstrap: String(node.config.bootstrap),
      known_datacenters: String(datacenters.size),
      leader: String(raft.role === "leader"),
      leader_addr: raft.leader?.address ?? "",
      server: "true",
    },
    raft: {
      applied_index: String(raft.appliedIndex),
      commit_index: String(raft.commitIndex),
      fsm_pending: "0",
      last_contact:
        raft.role === "leader"
          ? "0"
          : raft.lastContactMs === undefined
            ? "never"
            : `${raft.lastContactMs}ms`,
      last_log_index: String(raft.lastLogIndex),
      last_log_term: String(raft.lastLogTerm),
      last_snapshot_index: String(raft.snapshotIndex),
      last_snapshot_term: String(raft.snapshotTerm),
      latest_configuration: `[${servers.join(" ")}]`,
      latest_configuration_index: String(raft.configurationIndex),
      num_peers: String(
        Math.max(
          0,
          configuration.servers.filter((server) => server.suffrage === "voter").length - 1,
        ),
      ),
      protocol_version: "3",
      protocol_version_max: "3",
      protocol_version_min: "0",
      snapshot_version_max: "1",
      snapshot_version_min: "0",
      state: STATES[raft.role],
      term: String(raft.term),
    },
  };
}
