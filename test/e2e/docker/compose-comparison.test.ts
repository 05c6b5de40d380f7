// Runs random sequences of commands, edits and faults with docker compose and with Kvorum.
// `SEEDS=1-300` selects other seeds, and `STEPS` sets the length of a sequence.
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { cannotRun } from "../../support/missing.ts";
import { Network } from "../../support/network.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { findCurrentProgram } from "../../support/programs.ts";
import { Comparison } from "./compose-comparison/comparison.ts";
import { generateSteps, listFailureSteps } from "./compose-comparison/scenario.ts";
import { Site } from "./compose-comparison/site.ts";
import { buildBusyboxArchive, missingForEngine } from "./daemon.ts";

const COMPOSE = findCurrentProgram("compose", "docker-compose");
const missing = missingForEngine() ?? (COMPOSE === undefined ? "docker compose" : undefined);
const [FIRST_SEED = 1, LAST_SEED = FIRST_SEED] = (process.env["SEEDS"] ?? "1-2")
  .split("-")
  .map(Number);
const STEPS = Number(process.env["STEPS"] ?? 10);

describe("kvorum compose and docker compose", () => {
  const directory = createTempDirectory("d");
  let network: Network | undefined;
  let sites: readonly Site[] = [];

  before(async () => {
    if (missing !== undefined) return;
    const archive = join(directory, "base.tar");
    await buildBusyboxArchive(archive);
    network = new Network(2);
    const { hosts, outside } = network;
    sites = hosts.map((host, index) => {
      const name = index === 0 ? "compose" : "kvorum";
      const options = { ...host, name, directory: join(directory, `${index}`) };
      return new Site(options, outside, index === 0 ? COMPOSE : undefined);
    });
    await Promise.all(sites.map((site) => site.start(archive)));
  });
  after(async () => {
    await Promise.all(sites.map((site) => site[Symbol.asyncDispose]()));
    network?.[Symbol.dispose]();
    removeDirectory(directory);
  });

  const scenarios = new Map(process.env["SEEDS"] ? [] : [["failures", listFailureSteps()]]);
  for (let seed = FIRST_SEED; seed <= LAST_SEED; seed++)
    scenarios.set(`seed-${seed}`, generateSteps(seed, STEPS));
  for (const [name, steps] of scenarios)
    it(`agree after every step of the scenario ${name}`, { timeout: 600_000 }, async (t) => {
      const [compose, kvorum] = sites;
      if (compose === undefined || kvorum === undefined) return cannotRun(t, missing ?? "hosts");
      await new Comparison(name, { compose, kvorum }).run(steps);
    });
});
