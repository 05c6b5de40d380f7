// Follows three guides on one cluster.
import { after, before, describe, it } from "node:test";
import { cannotRun } from "../../support/missing.ts";
import { Lab } from "../guides/lab.ts";
import { engineProgram } from "./daemon.ts";
import { missingForGuideSite as MISSING, prepareGuideSite } from "./guide-site.ts";

describe("the guides to a Compose site", { timeout: 900_000 }, () => {
  let lab: Lab;

  before(async () => {
    if (MISSING) return;
    lab = new Lab(3, [engineProgram()]);
    await prepareGuideSite(lab);
  });
  after(() => lab?.[Symbol.asyncDispose]());

  it("run it in production", async (t) => {
    if (MISSING) return cannotRun(t, MISSING);
    await lab.follow("docs/guides/production.md");
  });

  it("take a node through maintenance", async (t) => {
    if (MISSING) return cannotRun(t, MISSING);
    // The page starts with the database on node-2, and no other copy.
    await lab.machine("node-1").run(`node=$(kvorum volume ls | grep -o 'node-[123]')
      [ $node = node-2 ] || { kvorum volume move shop_pg node-2 && kvorum volume rm shop_pg@$node; }`);
    await lab.follow("docs/guides/maintenance.md");
  });

  it("recover its database", async (t) => {
    if (MISSING) return cannotRun(t, MISSING);
    await lab.follow("docs/guides/database-recovery.md");
  });
});
