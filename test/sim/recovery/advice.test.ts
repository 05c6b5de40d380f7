// Random incidents, after which an operator follows only the printed advice. `SEEDS` sets their number.
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { SimRandom } from "../engine/random.ts";
import type { SimAgent } from "../world/agent.ts";
import { runSite, type Site } from "./site.ts";

const FIRST_SEED = Number(process.env["SEED"] ?? 1);
const SEEDS = Number(process.env["SEEDS"] ?? 4);
const INCIDENTS = 3;
const MAX_ATTEMPTS = 12;

/** Stops all servers, and damages their files so that every write keeps a readable copy. */
async function causeIncident(site: Site, random: SimRandom): Promise<readonly SimAgent[]> {
  const keeper = random.pick(site.servers);
  const second = random.pick(site.servers.filter((agent) => agent !== keeper));
  const third = site.servers.find((agent) => agent !== keeper && agent !== second) as SimAgent;
  if (random.chance(0.5)) site.kill(third);
  await site.writeEverywhere(30 + random.int(40));
  for (const agent of site.servers) agent.crash(random.chance(0.5));
  const absent: SimAgent[] = [];
  for (const agent of [second, third]) {
    const fate = random.pick([
      "flipBit",
      "breakBlock",
      "emptied",
      "wiped",
      "absent",
      "intact",
    ] as const);
    site.world.scheduler.trace(`incident: ${agent.name} ${fate}`);
    if (fate === "flipBit" || fate === "breakBlock")
      site.modules.damageLog(agent, random.between(0, 0.9), fate);
    else if (fate === "emptied") await site.remove(agent, "raft");
    else if (fate === "wiped") agent.wipe();
    else if (fate === "absent") absent.push(agent);
  }
  // Without its manifest, the keeper cannot use its log, although every entry is readable.
  const manifest = keeper.disk
    .listFiles(`${keeper.disk.dataDir}/raft/log`)
    .findLast((path) => path.includes("MANIFEST"));
  if (manifest !== undefined && random.chance(0.5)) keeper.disk.breakBlock(manifest, 0);
  return absent;
}

/** Cuts a server's power at a random moment after it has begun to replace its files. */
async function interrupt(
  { world }: Site,
  agent: SimAgent,
  random: SimRandom,
  isRunning: () => boolean,
): Promise<void> {
  const { disk } = agent;
  while (isRunning() && disk.tree.find(`${disk.dataDir}/raft/refill`) === undefined)
    await world.scheduler.sleep(5);
  await world.scheduler.sleep(random.between(0, 150));
  agent.crash(true);
  agent.start();
}

async function followStatus(
  site: Site,
  servers: readonly SimAgent[],
  random: SimRandom,
  isResolved: () => boolean,
): Promise<void> {
  const { world, modules } = site;
  for (let attempt = 0; !(await world.until(isResolved, 30_000)); attempt++) {
    assert.ok(attempt < MAX_ATTEMPTS, "the advice leads to a working cluster");
    const via = random.pick(servers);
    if (!JSON.stringify(await site.listProblems(via)).includes("kvorum recover")) continue;
    let isRunning = true;
    const victim = random.pick([via, random.pick(servers)]);
    const fault =
      attempt < 2 && random.chance(0.5) && interrupt(site, victim, random, () => isRunning);
    const { output } = await modules.followAdvice(world, via);
    isRunning = false;
    await fault;
    // The scenario only adds keys, so the operator chooses the history that has the most.
    const choices = [...output.matchAll(/-keep=(\S+) \((\d+) keys/g)];
    const keep = choices.sort((a, b) => Number(b[2]) - Number(a[2]))[0]?.[1];
    if (keep !== undefined) await modules.followAdvice(world, via, { keep });
  }
}

describe("an operator who follows the printed advice on any server [slow]", () => {
  for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed++)
    it(`loses no acknowledged write in ${INCIDENTS} incidents (seed ${seed})`, () => {
      const random = new SimRandom(seed, "incidents");
      const featureNames = ["small-logs", "encryption", "acls"].filter(() => random.chance(0.4));
      return runSite({ seed, featureNames }, async (site) => {
        for (let incident = 0; incident < INCIDENTS; incident++) {
          const absent = await causeIncident(site, random);
          const present = site.servers.filter((agent) => !absent.includes(agent));
          await site.start(...present);
          await followStatus(site, present, random, () => site.world.leader() !== undefined);
          await site.checkKeys();
          for (const agent of absent) agent.start();
          await followStatus(site, site.servers, random, () => site.isWhole);
          await site.checkRecovered();
        }
      });
    });
});
