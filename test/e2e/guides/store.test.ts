import { existsSync } from "node:fs";
import { describe, it } from "node:test";
import { cannotRun } from "../../support/missing.ts";
import { findMissingNetworkRequirement } from "../../support/network.ts";
import { until } from "../../support/until.ts";
import { CLIENT_PACKAGE_FILES } from "./client-package.ts";
import { Lab } from "./lab.ts";

const MISSING =
  findMissingNetworkRequirement() ??
  ["curl", "dig", "jq"].find((name) => !existsSync(`/usr/bin/${name}`));
const DEV_AGENT_PAGES = [
  "README.md",
  "docs/guides/keys.md",
  "docs/guides/leader-election.md",
  "docs/guides/service-discovery.md",
];

describe("the manual", { timeout: 600_000 }, () => {
  for (const page of DEV_AGENT_PAGES)
    it(`works as written in ${page}`, async (t) => {
      if (MISSING) return cannotRun(t, MISSING);
      await using lab = new Lab(1);
      await lab.boot();
      const machine = lab.machine("node-1");
      for (const [path, text] of CLIENT_PACKAGE_FILES) machine.write(path, text);
      await machine.startAgent(["-dev", "-ui"]);
      await until("the node is in the catalog", () =>
        machine.run("kvorum catalog nodes | grep node-1"),
      );
      await lab.follow(page);
    });

  it("works as written in the tutorial", async (t) => {
    if (MISSING) return cannotRun(t, MISSING);
    await using lab = new Lab(3);
    await lab.boot();
    await lab.follow("docs/guides/tutorial.md");
  });
});
