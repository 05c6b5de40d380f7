// Replaces credentials as docs/guides/store-production.md and docs/reference/security.md describe.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { Client } from "../../src/client.ts";
import { until, untilSucceeds } from "../../test/support/until.ts";
import { replaceFile } from "./credentials.ts";
import type { Load } from "./load.ts";
import { HTTPS_PORT, SETTLE_TIMEOUT_MS, type Site } from "./site.ts";

const POLL_INTERVAL_MS = 1_000;

export interface Rotation {
  readonly name: string;
  /** Rejects unless the new credential has replaced the old one on every agent. */
  run(site: Site, loads: readonly Load[]): Promise<void>;
}

/** Their number has no common factor with that of the faults, so each meets every fault. */
const ROTATIONS: readonly Rotation[] = [
  { name: "the applications' token", run: rotateApplicationToken },
  { name: "the CA", run: rotateCa },
  { name: "the agents' tokens", run: rotateAgentTokens },
  { name: "the gossip key", run: rotateGossipKey },
];

/** Returns the first `count` rotations. They repeat in a cycle. */
export function planRotations(count: number): readonly Rotation[] {
  const cycles = Math.ceil(count / ROTATIONS.length);
  return Array.from({ length: cycles }, () => ROTATIONS)
    .flat()
    .slice(0, count);
}

/** Returns the number of CAs that a site needs for these rotations, including its first. */
export function countCas(rotations: readonly Rotation[]): number {
  return 1 + rotations.filter(({ run }) => run === rotateCa).length;
}

async function rotateApplicationToken(site: Site, loads: readonly Load[]): Promise<void> {
  const revoked = await rotateToken(site, site.applicationTokenFile, () =>
    Promise.all(loads.map((load) => load.switchToken?.())),
  );
  await waitUntilRefused(site, revoked);
}

async function rotateAgentTokens(site: Site): Promise<void> {
  const revoked: string[] = [];
  for (const agent of site.agents) {
    const file = site.getAgentTokenFile(agent);
    revoked.push(await rotateToken(site, file, () => site.setAgentToken(agent)));
  }
  for (const secret of revoked) await waitUntilRefused(site, secret);
}

/** Replaces the token in a file with a clone, and revokes it. Returns the revoked SecretID. */
async function rotateToken(
  site: Site,
  file: string,
  switchToClone: () => Promise<unknown>,
): Promise<string> {
  const secret = readFileSync(file, "utf8");
  const old = JSON.parse(await site.retry(`acl token read -self -token-file=${file} -format=json`));
  await site.saveToken(file, `clone -id ${old.AccessorID}`);
  await switchToClone();
  await site.retry(`acl token delete -id ${old.AccessorID}`);
  return secret;
}

/** Waits until the token has left the cache of every agent. */
async function waitUntilRefused(site: Site, secret: string): Promise<void> {
  const headers = { "X-Consul-Token": secret };
  for (const { name, api } of site.agents) {
    const isRefused = async (): Promise<boolean> =>
      (await api.request("GET", "/v1/agent/services", { headers })).status === 403;
    await until(`${name} refuses a revoked token`, isRefused, SETTLE_TIMEOUT_MS, POLL_INTERVAL_MS);
  }
}

async function rotateGossipKey(site: Site): Promise<void> {
  const primary = JSON.parse(await site.retry("keyring -list-primary -format=json"));
  const [old] = Object.keys(primary[0].PrimaryKeys);
  const key = await site.run("keygen");
  for (const step of [`-install=${key}`, `-use=${key}`, `-remove=${old}`])
    await site.retry(`keyring ${step}`);
  const pools: readonly { WAN: boolean; Keys: object }[] = JSON.parse(
    await site.retry("keyring -list -format=json"),
  );
  assert(pools.length > 0, "The keyring lists no pool");
  for (const { WAN, Keys } of pools) {
    const members = WAN ? site.servers : site.agents;
    assert.deepEqual(Keys, { [key]: members.length }, `Gossip keys: ${JSON.stringify(pools)}`);
  }
}

async function rotateCa(site: Site): Promise<void> {
  const [old, next] = site.certificateSets;
  assert(old && next, "The site has no further CA");
  const reload = async (): Promise<void> => {
    for (const agent of site.agents) await site.retry("reload", agent);
  };
  replaceFile(site.caFile, old.caPem + next.caPem);
  await reload();
  next.install(site.directory);
  await reload();
  replaceFile(site.caFile, next.caPem);
  await reload();
  site.certificateSets.shift();

  const tls = { authorities: [Buffer.from(next.caPem)], serverName: "localhost" };
  for (const { name, address } of site.agents) {
    await using client = new Client({ address: `https://${address}:${HTTPS_PORT}`, tls });
    const what = `${name} has a certificate from the new CA`;
    await untilSucceeds(what, () => client.status.leader(), SETTLE_TIMEOUT_MS, POLL_INTERVAL_MS);
  }
}
