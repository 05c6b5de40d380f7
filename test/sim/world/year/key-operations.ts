import assert from "node:assert/strict";
import { isRenewalDue } from "../../../../src/lib/pki/index.ts";
import type { WorldAgent } from "../interfaces.ts";
import { readCertificate } from "./revocations.ts";
import { DAY_MS, type Site, writeTlsFile } from "./site.ts";
import { inspectSwarm, type Role } from "./swarm.ts";
import type { Year } from "./year.ts";

const ROLES: readonly Role[] = ["Worker", "Manager"];
/** More than half the lifetime of a swarm's certificates. */
const RENEWAL_DAYS = 50;
/** The calendar stops before the first certificates from files would expire. */
const MAX_SKIPPED_DAYS = 300;

export async function rotateGossipKey({ site, revocations }: Year): Promise<boolean> {
  const previous = site.gossipKey;
  const next = site.generateGossipKey();
  const agent = site.random.pick(site.running);
  for (const [method, Key] of Object.entries({ POST: next, PUT: next, DELETE: previous }))
    await site.call(agent, method, "operator/keyring", { body: { Key } });
  site.gossipKey = next;
  revocations.gossipKeys.push(previous);
  const { absent, world } = site;
  // Without a manager to ask, an agent that has missed the rotation needs `encrypt` again.
  if (absent !== undefined && !world.plan.swarm) deleteKeyrings(absent);
  return true;
}

function deleteKeyrings({ disk }: WorldAgent): void {
  for (const pool of ["local", "remote"]) disk.tree.remove(`${disk.dataDir}/serf/${pool}.keyring`);
}

export function rotateCa(year: Year): Promise<boolean> {
  return year.site.world.plan.swarm ? rotateSwarmCa(year) : rotateOwnCa(year);
}

async function rotateSwarmCa(year: Year): Promise<boolean> {
  const { site, revocations } = year;
  const { Version, Spec, JoinTokens, RootRotationInProgress } = await inspectSwarm(site);
  if (RootRotationInProgress) return false;
  year.expiringCertificate = readCertificate(site.random.pick(site.running));
  const CAConfig = { ...Spec.CAConfig, ForceRotate: (Spec.CAConfig?.ForceRotate ?? 0) + 1 };
  const path = `engine/swarm/update?version=${Version.Index}`;
  await site.administer("POST", path, { ...Spec, CAConfig });
  for (const role of ROLES) revocations.joinTokens.set(JoinTokens[role], "a CA rotation");
  return true;
}

/** Trusts both CAs, replaces the certificates, and drops the old CA, with a reload after each. */
async function rotateOwnCa({ site, revocations }: Year): Promise<boolean> {
  const previous = site.ca ?? assert.fail("There is no CA");
  const revoked = readCertificate(site.random.pick(site.running));
  const next = await site.replaceCa();
  const both = `${previous.certificate}\n${next.certificate}`;
  await updateFiles(site, async (agent) => writeTlsFile(agent, "ca", both));
  await updateFiles(site, (agent) => site.installCertificate(agent));
  await updateFiles(site, async (agent) => writeTlsFile(agent, "ca", next.certificate));
  revocations.certificates.set(revoked, "a CA rotation");
  return true;
}

async function updateFiles(site: Site, edit: (agent: WorldAgent) => Promise<void>): Promise<void> {
  for (const agent of site.world.agents) {
    await edit(agent);
    if (agent.running !== undefined) await site.reload(agent);
  }
}

export async function rotateJoinToken({ site, revocations }: Year): Promise<boolean> {
  const role = site.random.pick(ROLES);
  const { Version, Spec, JoinTokens } = await inspectSwarm(site);
  const getToken = ({ running }: WorldAgent): string | undefined => running?.tokens.all.agent;
  const members = site.running.filter((agent) => site.isServer(agent) === (role === "Manager"));
  const previous = members.map(getToken);
  const path = `engine/swarm/update?version=${Version.Index}&rotate${role}Token=true`;
  await site.administer("POST", path, Spec);
  revocations.joinTokens.set(JoinTokens[role], "its rotation");
  await site.waitFor(`each ${role} gets a new ACL token`, () =>
    members.every((agent) => !previous.includes(getToken(agent))),
  );
  return true;
}

/** Lets weeks pass. A swarm renews its certificates by itself, and otherwise the operator does. */
export async function renewCertificates({ site }: Year): Promise<boolean> {
  const { scheduler, plan } = site.world;
  if (scheduler.skippedMs > (MAX_SKIPPED_DAYS - RENEWAL_DAYS) * DAY_MS) return false;
  site.skipDays(RENEWAL_DAYS);
  if (!plan.swarm) await updateFiles(site, (agent) => site.installCertificate(agent));
  await site.waitFor("all nodes have new certificates", () =>
    site.running.every((agent) => !isRenewalDue(readCertificate(agent).certificate, site.wallMs)),
  );
  return true;
}
