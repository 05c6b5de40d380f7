import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Terminal } from "../../../src/cli/command.ts";
import { reportOfflineError } from "../../../src/cli/consul/offline.ts";
import { toFileError } from "../../../src/lib/util/file-error.ts";

describe("a command that reads an agent's files", () => {
  for (const [code, suggestsSudo] of Object.entries({ EACCES: true, ENOENT: false }))
    it(`${suggestsSudo ? "suggests" : "does not suggest"} sudo after ${code}`, () => {
      const lines: string[] = [];
      const terminal = { error: (line: string) => lines.push(line) } as unknown as Terminal;
      const error = toFileError(Object.assign(new Error(code), { code }), "open", "/etc/kvorum");
      assert.equal(reportOfflineError(error, "Error", terminal), 1);
      assert.equal(lines.join().includes("sudo"), suggestsSudo);
    });
});
