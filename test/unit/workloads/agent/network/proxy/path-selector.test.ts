import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  createRealPlatform,
  type ProcessRunner,
} from "../../../../../../src/lib/platform/index.ts";
import { Scope } from "../../../../../../src/lib/util/scope.ts";
import { ForwardingPathSelector } from "../../../../../../src/workloads/agent/network/proxy/path-selector.ts";

describe("ForwardingPathSelector", () => {
  for (const [cause, obstacle, reason] of [
    ["conntrack is missing", undefined, /install conntrack/],
    ["the engine rules out the kernel", "it uses nftables", /it uses nftables/],
  ] as const)
    it(`falls back to the agent and logs the reason when ${cause}`, async () => {
      await using scope = new Scope();
      const log: string[] = [];
      const platform = createRealPlatform(scope, {
        log: { level: "warn", write: (line) => log.push(line) },
      });
      const processes: ProcessRunner = {
        shell: (line) => platform.processes.shell(line),
        scriptFile: (script) => platform.processes.scriptFile(script),
        run: (request) => platform.processes.run({ ...request, command: ["no-such-program"] }),
      };
      const options = { ...platform, processes, logger: platform.log.logger, keepRules: false };
      await using choice = new ForwardingPathSelector({ ...options, path: "auto" });

      choice.setObstacle(obstacle);
      await choice.update(() => [
        { protocol: "tcp", port: 8080, backends: [], isLocal: true, drainMs: 0 },
      ]);

      assert.match(log.join(), reason);
    });
});
