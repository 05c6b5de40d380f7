import assert from "node:assert/strict";
import { it } from "node:test";
import { cannotRun } from "../../support/missing.ts";
import { findMissingNetworkRequirement } from "../../support/network.ts";
import { untilSucceeds } from "../../support/until.ts";
import { Lab } from "../guides/lab.ts";

const MISSING = findMissingNetworkRequirement();

it("tells a server that was removed while it was down to join again", {
  timeout: 600_000,
}, async (t) => {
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
  // The removal has rotated the CA, so this server no longer trusts the others' certificates.
  const advice = /unknown authority.*"node rm" has removed this server.*swarm leave --force/;
  await expect(removed, "kvorum members || true", advice);
  const status = await removed.run("! kvorum status");
  assert.match(status, advice);
  assert.doesNotMatch(status, /kvorum recover/);
  await removed.run("kvorum swarm leave --force");
  const token = (await first.run("kvorum swarm join-token -q manager")).trim();
  await removed.run(`kvorum swarm join --token ${token} 10.0.0.1:2377`);
  await expect(first, "kvorum status", /3 voters/);
  await removed.host.kill();
});
