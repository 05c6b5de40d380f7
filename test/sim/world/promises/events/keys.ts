import assert from "node:assert/strict";
import { isRenewalDue } from "../../../../../src/lib/pki/index.ts";
import { addMasterKey, dropOldMasterKeys } from "../../../disk/key-file.ts";
import type { WorldAgent } from "../../interfaces.ts";
import {
  REMOVED_GOSSIP_KEY,
  REPLACED_JOIN_TOKEN,
  REVOKED_CERTIFICATE,
  refuseCertificate,
  refuseGossipKey,
  refuseJoinToken,
  replaceGossipKey,
} from "../decisions/revocations.ts";
import type { OperatedCluster } from "../site/cluster.ts";
import { readCertificate, type Site, writeTlsFile } from "../site/site.ts";
import { inspectSwarm, type Role, replaceJoinToken } from "../site/swarm.ts";

const ROLES: readonly Role[] = ["Worker", "Manager"];
/** More than half the lifetime of a swarm's certificates. */
const RENEWAL_DAYS = 50;
/** Many times what a server needs to encrypt the small store of a run again. */
const REWRITE_MS = 1_000;

export async function rotateGossipKey(cluster: OperatedCluster): Promise<boolean> {
  const { site, ledger } = cluster;
  const previous = site.gossipKey;
  await replaceGossipKey(cluster);
  ledger.add(REMOVED_GOSSIP_KEY, refuseGossipKey(site, previous));
  const { absent, world } = site;
  // Without a manager to ask, an agent that has missed the rotation needs `encrypt` again.
  if (absent !== undefined && !world.plan.swarm) deleteKeyrings(absent);
  return true;
}

function deleteKeyrings({ disk }: WorldAgent): void {
  for (const pool of ["local", "remote"]) disk.tree.remove(`${disk.dataDir}/serf/${pool}.keyring`);
}

export function rotateCa(cluster: OperatedCluster): Promise<boolean> {
  return cluster.site.world.plan.swarm ? rotateSwarmCa(cluster) : rotateOwnCa(cluster);
}

async function rotateSwarmCa(cluster: OperatedCluster): Promise<boolean> {
  const { site, ledger, operator } = cluster;
  const { Version, Spec, JoinTokens, RootRotationInProgress } = await inspectSwarm(site);
  if (RootRotationInProgress) return false;
  cluster.expiringCertificate = readCertificate(site.random.pick(site.running));
  const CAConfig = { ...Spec.CAConfig, ForceRotate: (Spec.CAConfig?.ForceRotate ?? 0) + 1 };
  const path = `engine/swarm/update?version=${Version.Index}`;
  const http = ["POST", path, { ...Spec, CAConfig }] as const;
  await operator.send({ cli: "swarm ca --rotate --detach", http });
  for (const role of ROLES)
    ledger.add(REPLACED_JOIN_TOKEN, refuseJoinToken(cluster, JoinTokens[role], "a CA rotation"));
  return true;
}

/** Trusts both CAs, replaces the certificates, and drops the old CA, with a reload after each. */
async function rotateOwnCa({ site, ledger }: OperatedCluster): Promise<boolean> {
  const previous = site.ca ?? assert.fail("There is no CA");
  const revoked = readCertificate(site.pickServer());
  const next = await site.replaceCa();
  const both = `${previous.certificate}\n${next.certificate}`;
  await updateFiles(site, async (agent) => writeTlsFile(agent, "ca", both));
  await updateFiles(site, (agent) => site.installCertificate(agent));
  await updateFiles(site, async (agent) => writeTlsFile(agent, "ca", next.certificate));
  ledger.add(REVOKED_CERTIFICATE, refuseCertificate(site, revoked, "a CA rotation"));
  return true;
}

async function updateFiles(site: Site, edit: (agent: WorldAgent) => Promise<void>): Promise<void> {
  for (const agent of site.world.agents) {
    await edit(agent);
    if (agent.running !== undefined) await site.reload(agent);
  }
}

export async function rotateJoinToken(cluster: OperatedCluster): Promise<boolean> {
  const { site, ledger } = cluster;
  const role = site.random.pick(ROLES);
  const { JoinTokens } = await inspectSwarm(site);
  const getToken = ({ running }: WorldAgent): string | undefined => running?.tokens.all.agent;
  const members = site.running.filter((agent) => site.isServer(agent) === (role === "Manager"));
  const previous = members.map(getToken);
  await replaceJoinToken(cluster, role);
  ledger.add(REPLACED_JOIN_TOKEN, refuseJoinToken(cluster, JoinTokens[role], "its rotation"));
  await site.waitFor(`each ${role} gets a new ACL token`, () =>
    members.every((agent) => !previous.includes(getToken(agent))),
  );
  return true;
}

/** Lets weeks pass. A swarm renews its certificates by itself, and otherwise the operator does. */
export async function renewCertificates({ site }: OperatedCluster): Promise<boolean> {
  site.skipDays(RENEWAL_DAYS);
  if (!site.kind.isSwarm) await updateFiles(site, (agent) => site.installCertificate(agent));
  const isRenewed = ({ running }: WorldAgent): boolean =>
    running?.identity === undefined || !isRenewalDue(running.identity.certificate, site.wallMs);
  await site.waitFor("all nodes have new certificates", () => site.running.every(isRenewed));
  return true;
}

/** Gives all servers a new storage key, or their first one, and then removes the old one. */
export async function rotateStorageKey({ site }: OperatedCluster): Promise<boolean> {
  const key = site.generateGossipKey();
  for (const { disk } of site.runningServers) addMasterKey(disk, key);
  for (const server of site.runningServers) await site.reload(server);
  await site.world.scheduler.sleep(REWRITE_MS);
  for (const { disk } of site.runningServers) dropOldMasterKeys(disk);
  for (const server of site.runningServers) await site.reload(server);
  return true;
}
