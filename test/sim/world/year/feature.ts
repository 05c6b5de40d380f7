import assert from "node:assert/strict";
import { defineCases } from "../cases.ts";
import type { Feature, FeatureRun } from "../interfaces.ts";
import { switchOn } from "./machine-operations.ts";
import { OPERATIONS } from "./operations.ts";
import { writeTlsFile } from "./site.ts";
import { type Operation, Year } from "./year.ts";

const OPERATIONS_PER_YEAR = 16;
/** The chance that a machine which is off returns before the next operation. */
const RETURN_CHANCE = 0.3;
const BACKUP_CHANCE = 0.25;
const YEAR_WITHIN_MS = 3_600_000;

const counters = new Map(OPERATIONS.map(({ name }) => [name, defineCases(`year/${name}`, [name])]));

/** A year of routine operations on a secured cluster, and a choice for each kind of operation. */
export const YEAR_FEATURES: readonly Feature[] = [
  {
    name: "year",
    share: 0,
    requires: ["acls"],
    excludes: ["faults"],
    create: (world, random) => createRun(new Year(world, random)),
  },
  ...OPERATIONS.map(({ name, requires = [], excludes = [] }) => ({
    name,
    share: 0,
    requires: ["year", ...requires],
    excludes,
    create: () => ({}),
  })),
];

function createRun(year: Year): FeatureRun {
  const { site, applications } = year;
  return {
    prepare: () => installCertificates(year),
    settings: (agent) => ({ ...site.getSettings(agent), ...applications.getSettings(agent) }),
    extendPlatform: ({ agent }, platform) => applications.extendPlatform(agent, platform),
    setUp: () => setUp(year),
    check: () => runYear(year),
    checksWithinMs: YEAR_WITHIN_MS,
  };
}

async function installCertificates({ site }: Year): Promise<void> {
  if (site.world.plan.swarm) return;
  const { certificate } = await site.replaceCa();
  for (const agent of site.world.agents) {
    writeTlsFile(agent, "ca", certificate);
    await site.installCertificate(agent);
  }
}

async function setUp(year: Year): Promise<void> {
  const { site, tokens, applications } = year;
  const { agents, plan } = site.world;
  await tokens.createMissing();
  if (plan.swarm)
    site.gossipKey = agents[0]?.running?.pools?.lan.primaryKey ?? assert.fail("No gossip key");
  for (const agent of agents) {
    if (site.getMachine(agent).tokens["dns"] === undefined)
      await tokens.deliver(agent, "dns", tokens.dns, "set-agent-token");
    await applications.deploy(agent);
  }
  await year.settle("the setup");
  await year.saveBackup();
}

async function runYear(year: Year): Promise<void> {
  const { site } = year;
  const { world, random } = site;
  const chosen = OPERATIONS.filter(({ name }) => world.has(name));
  for (let step = 0; step < OPERATIONS_PER_YEAR && chosen.length > 0; step++) {
    if (random.chance(RETURN_CHANCE)) await endAbsence(year);
    await perform(year, random.pick(chosen));
    if (world.has("snapshot-restores") && random.chance(BACKUP_CHANCE)) await year.saveBackup();
  }
  await endAbsence(year);
  await year.discovery.expectNoProblems("the year");
}

async function perform(year: Year, operation: Operation): Promise<void> {
  const { name } = operation;
  const { absent } = year.site;
  const description = absent === undefined ? name : `${name} while ${absent.name} is off`;
  year.site.trace(description);
  if (!(await operation.perform(year))) return;
  await year.settle(description);
  counters.get(name)?.();
}

async function endAbsence(year: Year): Promise<void> {
  const { site } = year;
  const { absent } = site;
  if (absent === undefined) return;
  site.trace(`${absent.name} returns`);
  await switchOn(site, absent);
  await year.settle(`the return of ${absent.name}`);
}
