import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { setImmediate as tick } from "node:timers/promises";
import { createRealPlatform, JobSupervisor } from "../../../../../../src/lib/platform/index.ts";
import { KvorumError } from "../../../../../../src/lib/util/errors.ts";
import { Scope } from "../../../../../../src/lib/util/scope.ts";
import {
  canonicalizeCidr,
  parseIptablesSave,
  planIptablesChanges,
  Reconciler,
  runNetworkCommand,
} from "../../../../../../src/workloads/agent/network/host/index.ts";
import { ManualClock } from "../../../../../support/manual-clock.ts";

describe("Reconciler", () => {
  it("coalesces requests, verifies periodically, logs a failure once and stops when disposed", async () => {
    await using scope = new Scope();
    const log: string[] = [];
    const { logger } = createRealPlatform(scope, {
      log: { level: "warn", write: (line) => log.push(line) },
    }).log;
    const clock = new ManualClock();
    const verified: boolean[] = [];
    let broken = false;
    const reconcile = async ({ verify }: { readonly verify: boolean }): Promise<boolean> => {
      verified.push(verify);
      if (broken) throw new KvorumError("unavailable", "no such module");
      return true;
    };
    const reconciler = new Reconciler({
      clock,
      jobs: new JobSupervisor(clock),
      logger,
      subject: "rules",
      reconcile,
    });
    const advance = async (to: number): Promise<void> => {
      clock.advanceTo(to);
      await tick();
    };

    await Promise.all([reconciler.request(), reconciler.request()]);
    await advance(4_000);
    await reconciler.request();
    await advance(5_000);
    assert.deepEqual(verified, [true, false, true]);
    assert.match(log.splice(0).join(), /Repaired rules/);

    broken = true;
    await reconciler.request();
    await advance(10_000);
    assert.deepEqual([reconciler.failure, log.length], ["no such module", 1]);
    broken = false;
    await advance(15_000);
    assert.equal(reconciler.failure, undefined);

    await reconciler[Symbol.asyncDispose]();
    await reconciler.request();
    await advance(60_000);
    assert.equal(verified.length, 6);
  });
});

describe("runNetworkCommand", () => {
  it("returns only standard output, and reports standard error when the tool fails", async () => {
    await using scope = new Scope();
    const { processes } = createRealPlatform(scope, {
      log: { level: "error", write: () => undefined },
    });
    assert.equal(
      await runNetworkCommand(processes, ["sh", "-c", "echo Error: stale >&2; cat"], ["[]"]),
      "[]\n",
    );
    await assert.rejects(
      runNetworkCommand(processes, ["sh", "-c", 'echo out; echo "$0" >&2; exit 1', "denied"]),
      { code: "unavailable", message: /: denied$/ },
    );
  });
});

describe("planIptablesChanges", () => {
  const owns = (chain: string): boolean => chain.startsWith("OWN");
  const desired = {
    chains: { filter: new Map([["OWN", ["-j ACCEPT"]]]) },
    hooks: [{ table: "filter", chain: "FORWARD", rule: "-j OWN", after: "-j USER" }],
  };
  const plan = (...lines: readonly string[]): readonly string[] => {
    const saved = [
      "*filter",
      ":FORWARD DROP [3:4]",
      ":USER - [0:0]",
      ":OWN - [0:0]",
      "-A OWN -j ACCEPT",
      ...lines,
      "COMMIT",
    ];
    return planIptablesChanges(parseIptablesSave(saved.join("\n")), desired, owns).slice(1, -1);
  };

  it("changes nothing when the rules match", () => {
    assert.deepEqual(plan("-A FORWARD -j USER", "-A FORWARD -j OTHER", "-A FORWARD -j OWN"), []);
  });

  it("moves a misplaced jump rule to after the rule that must precede it", () => {
    assert.deepEqual(plan("-A FORWARD -j OWN", "-A FORWARD -j USER"), [
      "-D FORWARD -j OWN",
      "-I FORWARD 2 -j OWN",
    ]);
  });

  it("deletes the jump to an obsolete chain before the chain itself", () => {
    assert.deepEqual(plan(":OWN-OLD - [0:0]", "-A FORWARD -j OWN", "-A USER -j OWN-OLD"), [
      ":OWN-OLD - [0:0]",
      "-D USER -j OWN-OLD",
      "-X OWN-OLD",
    ]);
  });

  it("formats addresses as iptables-save does", () => {
    const inputs = ["10.0.0.9/24", "10.0.0.9", "FD00:0::1/64", "10.0.0.0/33", "node-1"];
    assert.deepEqual(inputs.map(canonicalizeCidr), [
      "10.0.0.0/24",
      "10.0.0.9/32",
      "fd00::/64",
      undefined,
      undefined,
    ]);
  });
});
