import { after, describe, it } from "node:test";
import { Agents } from "./consul/agents.ts";
import { ScenarioRunner } from "./consul/runner.ts";
import { getProfile, type Scenario } from "./consul/scenario.ts";
import { assertMatchesRecording, loadScenarios, type ScenarioFile } from "./replay/suite.ts";

const groups = new Map<string, ScenarioFile<Scenario>[]>();
for (const file of await loadScenarios<Scenario>("consul")) {
  const key = file.definition.fresh ? file.id : JSON.stringify(getProfile(file.definition));
  groups.set(key, [...(groups.get(key) ?? []), file]);
}

// Scenarios that need the same agent configuration form a group and run sequentially on the same
// agents. Groups run concurrently, because a scenario spends most of its time waiting.
describe("recorded responses of Consul 1.8.7", { concurrency: 2 }, () => {
  for (const files of groups.values()) {
    describe(`scenarios that share agents with ${files[0]?.id}`, { concurrency: 1 }, () => {
      let agents: Agents | undefined;
      after(() => agents?.stop());

      for (const file of files) {
        it(`${file.id}: ${file.definition.title}`, async () => {
          if (!agents?.running) {
            await agents?.stop();
            agents = new Agents(getProfile(file.definition));
            await agents.start();
          }
          assertMatchesRecording(file, await new ScenarioRunner(file, agents).run());
        });
      }
    });
  }
});
