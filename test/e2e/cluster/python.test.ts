import assert from "node:assert/strict";
import { execFile, execFileSync } from "node:child_process";
import { dirname, join } from "node:path";
import { describe, it, type TestContext } from "node:test";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { Cluster } from "../../support/cluster.ts";
import { cannotRun } from "../../support/missing.ts";

/** Debian's interpreter, the only one that can import Debian's Python packages. */
const PYTHON = "/usr/bin/python3";
const SCRIPT = join(dirname(fileURLToPath(import.meta.url)), "python.py");
const run = promisify(execFile);

/**
 * The expected output of each script step. Consul 1.8.7 produces the same output (select it with
 * `KVORUM_TEST_PROGRAM`).
 */
const EXPECTED: readonly (readonly [step: string, result: unknown])[] = [
  ["put", true],
  ["get", ["one", 7, 0, false]],
  ["missing", null],
  ["unicode", [true, ["значение", 0, 0, false]]],
  ["keys", ["app/a", "app/ключ"]],
  ["cas lost", false],
  ["cas won", true],
  [
    "recurse",
    [
      ["app/a", ["two", 0, 0, false]],
      ["app/ключ", ["значение", 0, 0, false]],
    ],
  ],
  ["delete", true],
  ["gone", null],
  ["woken", [["after", 0, 0, false], true, true]],
  ["acquire", [true, false]],
  ["held", ["me", 0, 1, true]],
  ["renew", ["delete", 0, "20s", "worker"]],
  ["release", [false, true]],
  ["again", [true, ["me", 0, 2, true]]],
  ["sessions", ["other", "worker"]],
  ["destroy", [true, null, null]],
  ["renew gone", "NotFound: Session id 'ID' not found"],
  ["unknown session", 'ConsulException: 500 invalid session "ID"'],
  ["short ttl", [500, "Invalid Session TTL '1000000000', must be between [10s=24h0m0s]"]],
  ["register", true],
  ["pass", 200],
  ["checks", [["service:web-1", "passing", "fine"]]],
  ["healthy", [["web-1", "10.0.0.1", 80, ["blue"]]]],
  ["catalog", [["blue"], ["web-1"]]],
  ["fail", 200],
  ["critical", [["service:web-1", "broken"]]],
  ["maintenance", [true, ["_node_maintenance", "service:web-1"], true]],
  ["external", true],
  ["nodes", ["elsewhere", "s1"]],
  ["removed", [true, []]],
  ["deregister", [200, {}]],
  ["members", [["s1", 1]]],
  ["leader", [true, ["dc1"]]],
  ["event", "deploy"],
  ["query", ["10s", "web", true]],
];

function hasLibrary(): boolean {
  try {
    execFileSync(PYTHON, ["-c", "import consul"], { stdio: "ignore" });
    return true;
  } catch {
    return false; // the interpreter or the library is not installed
  }
}

describe("the python3-consul client", { timeout: 300_000 }, () => {
  it("works with the KV, session, catalog, health, event and query APIs", async (t: TestContext) => {
    if (!hasLibrary()) {
      cannotRun(t, "python3-consul, a client library");
      return;
    }
    await using cluster = await Cluster.form({ servers: 1 });
    const { stdout } = await run(PYTHON, [SCRIPT, cluster.servers[0]?.address ?? ""], {
      timeout: 120_000,
    });
    const steps = stdout.trimEnd().split("\n");
    assert.deepEqual(
      steps.map((line) => JSON.parse(line)),
      EXPECTED,
    );
  });
});
