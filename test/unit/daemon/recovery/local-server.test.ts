import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { setImmediate } from "node:timers/promises";
import {
  type LocalServer,
  resumeServer,
} from "../../../../src/daemon/recovery/agent/local-server.ts";
import { KvorumError } from "../../../../src/lib/util/errors.ts";

describe("a server that a recovery has paused", () => {
  for (const [outcome, error] of [
    ["succeeded", undefined],
    ["failed", new KvorumError("unavailable", "No peer")],
  ] as const)
    it(`resumes only once the check for a newer epoch has ${outcome}`, async () => {
      const steps: string[] = [];
      const checkEpochs = async () => {
        await setImmediate();
        steps.push("checked");
        if (error !== undefined) throw error;
      };
      const raft = { resume: () => steps.push("resumed") };
      await resumeServer({ raft, checkEpochs } as unknown as LocalServer);
      assert.deepEqual(steps, ["checked", "resumed"]);
    });
});
