import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { before, describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { cannotRun } from "../../support/missing.ts";
import { missingForNetworks } from "../../support/network.ts";

describe("KernelPath", { timeout: 120_000 }, () => {
  const missing = missingForNetworks() ?? (spawnSync("conntrack", ["--version"]).status === 0 ? undefined : "conntrack");
  const [four, six] = ["::ffff:10.9.0.1", "fd00:9::1"]; // answers have to come back by the node, so it is who asks
  let seen: Record<string, unknown> = {};

  before(() => {
    if (missing !== undefined) return;
    const program = fileURLToPath(new URL("./kernel-namespace.ts", import.meta.url));
    seen = JSON.parse(execFileSync("unshare", ["--net", process.execPath, "--import", "tsx", program], { encoding: "utf8", timeout: 100_000 }));
  });

  const shows = (name: string, part: string, expected: unknown): void => {
    it(name, (t) => (missing === undefined ? assert.deepEqual(seen[part], expected) : cannotRun(t, missing)));
  };

  shows("brings connections to tasks elsewhere by both versions of IP, also while a killed agent starts again", "turns", {
    versions: [4, 6],
    four: [`81 ${four}`, `82 ${four}`, `81 ${four}`, `82 ${four}`],
    six: [`81 ${six}`, `82 ${six}`, `81 ${six}`, `82 ${six}`],
    meanwhile: [`81 ${four}`],
    after: [`82 ${four}`, `82 ${four}`],
    calls: 2,
  });
  shows("moves a connection on from a task that refuses it, and from a dead machine", "retried", `81 ${four}`);
  shows("moves a UDP client on when its task leaves", "udp", ["81", "82"]);
  shows("reports a task as busy until its last connection has ended", "busy", ["10.9.0.2:81"]);
  shows("is chosen for local ports alone, and brings the client's address to their containers", "automatic", { hadRules: false, answer: "83 10.9.0.2" });
  shows("leaves no rule behind", "end", { answer: "ECONNREFUSED", restored: true });
});
