import { existsSync } from "node:fs";
import type { TestContext } from "node:test";
import { cannotRun } from "../../support/missing.ts";
import { findMissingNetworkRequirement } from "../../support/network.ts";
import { until } from "../../support/until.ts";
import { CLIENT_PACKAGE_FILES } from "./client-package.ts";
import { Lab } from "./lab.ts";
import type { PageReader } from "./page.ts";

const MISSING =
  findMissingNetworkRequirement() ??
  ["curl", "dig", "jq"].find((name) => !existsSync(`/usr/bin/${name}`));
export const DEV_AGENT_PAGES = [
  "README.md",
  "docs/guides/keys.md",
  "docs/guides/leader-election.md",
  "docs/guides/service-discovery.md",
];

export async function followWithDevAgent(
  t: TestContext,
  readPage: PageReader,
  page: string,
): Promise<void> {
  if (MISSING) return cannotRun(t, MISSING);
  await using lab = new Lab(1, undefined, readPage);
  await lab.boot();
  const machine = lab.machine("node-1");
  for (const [path, text] of CLIENT_PACKAGE_FILES) machine.write(path, text);
  await machine.startAgent(["-dev", "-ui"]);
  await until("the node is in the catalog", () =>
    machine.run("kvorum catalog nodes | grep node-1"),
  );
  await lab.follow(page);
}

export async function followTutorial(t: TestContext, readPage: PageReader): Promise<void> {
  if (MISSING) return cannotRun(t, MISSING);
  await using lab = new Lab(3, undefined, readPage);
  await lab.boot();
  await lab.follow("docs/guides/tutorial.md");
}
