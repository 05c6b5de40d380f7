// Runs scenarios against the cluster that KUBECONFIG names. See README.md.
import { readFileSync } from "node:fs";
import { parseArgs } from "node:util";
import { runScenario } from "./runner.ts";
import { listScenarioNames, readScenario } from "./scenario.ts";

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { "no-containers": { type: "boolean" } },
});
const path = process.env["KUBECONFIG"];
if (path === undefined) throw new Error("Set KUBECONFIG to the configuration of a test cluster");
const options = {
  kubeconfig: readFileSync(path, "utf8"),
  withoutContainers: values["no-containers"] === true,
};
for (const name of positionals.length > 0 ? positionals : listScenarioNames()) {
  const group = listScenarioNames("kvorum").includes(name) ? "kvorum" : "scenarios";
  const failures = await runScenario(readScenario(name, group), options);
  console.log([...failures, `${name}: ${failures.length} failed`].join("\n"));
  if (failures.length > 0) process.exitCode = 1;
}
