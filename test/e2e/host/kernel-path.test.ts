import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { before, describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { cannotRun } from "../../support/missing.ts";
import { findMissingNetworkRequirement } from "../../support/network.ts";

describe("KernelForwarder", { timeout: 120_000 }, () => {
  const missing =
    findMissingNetworkRequirement() ??
    (spawnSync("conntrack", ["--version"]).status === 0 ? undefined : "conntrack");
  // Traffic is masqueraded, so that responses return through the node.
  const [four, six] = ["::ffff:10.9.0.1", "fd00:9::1"];
  let results: Record<string, unknown> = {};

  before(() => {
    if (missing !== undefined) return;
    const program = fileURLToPath(new URL("./kernel-namespace.ts", import.meta.url));
    results = JSON.parse(
      execFileSync("unshare", ["--net", process.execPath, "--import", "tsx", program], {
        encoding: "utf8",
        timeout: 100_000,
      }),
    );
  });

  const itReports = (name: string, part: string, expected: unknown): void => {
    it(name, (t) =>
      missing === undefined ? assert.deepEqual(results[part], expected) : cannotRun(t, missing),
    );
  };

  itReports(
    "forwards IPv4 and IPv6 connections to remote tasks, even while a killed agent restarts",
    "turns",
    {
      versions: [4, 6],
      four: [`81 ${four}`, `82 ${four}`, `81 ${four}`, `82 ${four}`],
      six: [`81 ${six}`, `82 ${six}`, `81 ${six}`, `82 ${six}`],
      meanwhile: [`81 ${four}`],
      after: [`82 ${four}`, `82 ${four}`],
      calls: 2,
    },
  );
  itReports(
    "retries a connection on another task after a refusal or a dead machine",
    "retried",
    `81 ${four}`,
  );
  itReports("moves a UDP client to another task when its task is removed", "udp", ["81", "82"]);
  itReports("reports a task as busy until its last connection has ended", "busy", ["10.9.0.2:81"]);
  itReports(
    "is selected automatically only for local ports, and preserves the client address",
    "automatic",
    { hadRules: false, answer: "83 10.9.0.2" },
  );
  itReports("removes all its rules when closed", "end", { answer: "ECONNREFUSED", restored: true });
});
