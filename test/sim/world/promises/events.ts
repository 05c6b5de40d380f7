import * as keys from "./events/keys.ts";
import * as machines from "./events/machines.ts";
import * as outages from "./events/outages.ts";
import * as restores from "./events/restores.ts";
import * as tokens from "./events/tokens.ts";
import * as upgrades from "./events/upgrades.ts";
import {
  type ClusterKind,
  hasAcls,
  hasCertificates,
  hasGossipKey,
  hasPeers,
  isSwarm,
} from "./kinds.ts";
import type { ClusterEvent } from "./site/cluster.ts";

const hasOwnAgentTokens = (kind: ClusterKind): boolean => hasAcls(kind) && !kind.isSwarm;
const COMBINED = "It is a part of `token-rotations`";
const LASTS = "It lasts through the following events";
const OVERLOOKED = "It is a token's rotation that comes too late, and waits a minute for `status`";

/** Everything that happens to a cluster. An entry is paired with all others, in every kind. */
export const EVENTS: readonly ClusterEvent[] = [
  { name: "process-crashes", perform: outages.crash },
  { name: "power-cuts", perform: outages.cutAllPower },
  { name: "elections", appliesTo: hasPeers, perform: outages.transferLeadership },
  { name: "network-partitions", appliesTo: hasPeers, perform: outages.partition },
  { name: "quorum-recoveries", perform: outages.recover },

  { name: "agent-restarts", yearShare: 0.9, perform: machines.restart },
  { name: "clean-leaves", appliesTo: hasPeers, perform: machines.leaveAndReturn },
  { name: "forced-leaves", appliesTo: hasPeers, perform: machines.forceLeave },
  { name: "rebuilds", appliesTo: hasPeers, yearShare: 0.3, perform: machines.rebuild },
  { name: "new-names", yearShare: 0.4, perform: machines.changeName },
  { name: "new-addresses", yearShare: 0.5, perform: machines.changeAddress },
  { name: "reloads", yearShare: 0.5, perform: machines.reload },

  { name: "token-rotations", appliesTo: hasAcls, perform: tokens.rotateTokens },
  {
    name: "application-token-rotations",
    appliesTo: hasAcls,
    yearShare: 0.6,
    unpairedBecause: COMBINED,
    perform: tokens.rotateApplicationToken,
  },
  {
    name: "agent-token-rotations",
    appliesTo: hasOwnAgentTokens,
    yearShare: 0.6,
    unpairedBecause: COMBINED,
    perform: tokens.rotateAgentToken,
  },
  {
    name: "dns-token-rotations",
    appliesTo: hasAcls,
    yearShare: 0.6,
    unpairedBecause: COMBINED,
    perform: tokens.rotateDnsToken,
  },
  {
    name: "management-token-rotations",
    appliesTo: hasAcls,
    yearShare: 0.4,
    perform: tokens.rotateManagementToken,
  },
  {
    name: "gossip-key-rotations",
    appliesTo: hasGossipKey,
    yearShare: 0.6,
    perform: keys.rotateGossipKey,
  },
  { name: "ca-rotations", appliesTo: hasCertificates, yearShare: 0.5, perform: keys.rotateCa },
  {
    name: "join-token-rotations",
    appliesTo: isSwarm,
    yearShare: 0.6,
    perform: keys.rotateJoinToken,
  },
  {
    name: "certificate-renewals",
    appliesTo: hasCertificates,
    yearShare: 0.5,
    perform: keys.renewCertificates,
  },
  { name: "storage-key-rotations", perform: keys.rotateStorageKey },

  { name: "snapshot-restores", yearShare: 0.5, perform: restores.restoreOwn },
  { name: "acl-restores", appliesTo: hasAcls, perform: restores.restoreOwnWithAcls },
  { name: "consul-format-restores", perform: restores.restoreOwnInConsulFormat },
  { name: "foreign-restores", perform: restores.restoreStaging },
  { name: "consul-imports", perform: restores.restoreFromConsul },
  { name: "interrupted-restores", appliesTo: hasPeers, perform: restores.restoreWhileLeaderDies },
  { name: "restore-undos", perform: restores.undoRestore },

  { name: upgrades.DOWNGRADE, perform: upgrades.goBack },
  { name: upgrades.UPGRADE, perform: upgrades.upgrade },

  {
    name: "deployments",
    yearShare: 0.7,
    unpairedBecause: "Every run deploys, and the rebuilds do so again",
    perform: machines.redeploy,
  },
  { name: "absences", yearShare: 0.7, unpairedBecause: LASTS, perform: machines.switchOff },
  {
    name: "lost-routes",
    yearShare: 0.3,
    unpairedBecause: LASTS,
    perform: machines.loseMachineAndRoute,
  },
  {
    name: "application-token-expiries",
    yearShare: 0.3,
    unpairedBecause: OVERLOOKED,
    perform: tokens.expireApplicationToken,
  },
  {
    name: "agent-token-expiries",
    appliesTo: hasOwnAgentTokens,
    yearShare: 0.2,
    unpairedBecause: OVERLOOKED,
    perform: tokens.expireAgentToken,
  },
  {
    name: "dns-token-expiries",
    yearShare: 0.2,
    unpairedBecause: OVERLOOKED,
    perform: tokens.expireDnsToken,
  },
];

/** These matter only to the timeouts of rollouts, so the other promises do not undergo them. */
const LONG_OUTAGES: readonly ClusterEvent[] = [
  { name: "leader-losses", appliesTo: hasPeers, perform: outages.loseLeader },
  { name: "leader-freezes", appliesTo: hasPeers, perform: outages.freezeLeader },
  { name: "long-partitions", appliesTo: hasPeers, perform: outages.isolateLeader },
  { name: "early-revocations", appliesTo: hasOwnAgentTokens, perform: tokens.revokeAgentsEarly },
];

/** Returns the events of the table that can happen in a kind of cluster. */
export function listEvents(kind: ClusterKind): readonly ClusterEvent[] {
  return EVENTS.filter(
    ({ appliesTo, unpairedBecause }) =>
      unpairedBecause === undefined && (appliesTo?.(kind) ?? true),
  );
}

export function listLongOutages(kind: ClusterKind): readonly ClusterEvent[] {
  return LONG_OUTAGES.filter(({ appliesTo }) => appliesTo?.(kind) ?? true);
}
