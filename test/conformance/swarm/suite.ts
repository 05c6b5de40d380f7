import { after, describe, it } from "node:test";
import { cannotRun } from "../../support/missing.ts";
import { assertMatchesRecording, loadScenarios } from "../replay/suite.ts";
import { findMissingRequirement, Hosts } from "./hosts.ts";
import { runScenario } from "./runner.ts";
import type { Scenario } from "./scenario.ts";

/**
 * Maps each test shard to the scenario directories that it runs. Each shard has its own test file,
 * so shards can run in parallel.
 */
const SHARDS = {
  services: ["service", "secret", "config"],
  stacks: ["stack", "network", "system", "events"],
  nodes: ["node", "managers"],
};

/**
 * Defines a test for each scenario in a shard. The `swarm` shard runs every scenario directory that
 * `SHARDS` does not list.
 */
export async function defineSwarmTests(shard: keyof typeof SHARDS | "swarm"): Promise<void> {
  const findShard = (id: string): string =>
    Object.entries(SHARDS).find(([, areas]) => areas.includes(id.replace(/\/.*/, "")))?.[0] ??
    "swarm";
  const files = (await loadScenarios<Scenario>("swarm")).filter(
    ({ id }) => findShard(id) === shard,
  );
  files.sort((a, b) => (a.definition.hosts ?? 1) - (b.definition.hosts ?? 1));
  const missing = findMissingRequirement();

  describe(`recorded responses of Swarm mode: ${shard}`, () => {
    let hosts: Hosts | undefined;
    let isReusable = false;
    after(() => hosts?.stop());

    for (const file of files) {
      const { title, hosts: count = 1, fresh = false } = file.definition;
      it(`${file.id}: ${title}`, async (t) => {
        if (missing !== undefined) return cannotRun(t, missing);
        const needsNewHosts = fresh || !isReusable || hosts?.all.length !== count;
        isReusable = false;
        if (hosts === undefined || needsNewHosts) {
          await hosts?.stop();
          hosts = new Hosts(count);
          await hosts.start();
        }
        await hosts.reset(file.definition);
        const result = await runScenario(file, hosts);
        isReusable = !fresh;
        assertMatchesRecording(file, result);
      });
    }
  });
}
