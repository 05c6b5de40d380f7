import assert from "node:assert/strict";
import { it } from "node:test";
import { cannotRun } from "../../support/missing.ts";
import { findMissingNetworkRequirement } from "../../support/network.ts";
import { untilSucceeds } from "../../support/until.ts";
import { Lab } from "../guides/lab.ts";

const MISSING = findMissingNetworkRequirement();

it("members says that a server was removed while it was down", { timeout: 600_000 }, async (t) => {
  if (MISSING) return cannotRun(t, MISSING);
  await using lab = new Lab(3);
  await lab.boot();
  await Promise.all(lab.machines.map((machine) => machine.startAgent()));
  const [first, removed] = [lab.machine("node-1"), lab.machine("node-3")];
  await lab.formCluster();
  const expect = (machine: typeof first, command: string, pattern: RegExp) =>
    untilSucceeds(command, async () => assert.match(await machine.run(command), pattern));
  await expect(first, "kvorum status", /3 voters/);
  await removed.stopAgent("SIGKILL");
  await expect(first, "kvorum node demote node-3 && kvorum node rm --force node-3", /node-3/);
  await removed.startAgent();
  await expect(removed, "kvorum members || true", /This node was removed from the swarm/);
  await removed.host.kill();
});
