import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { mayLoseWrites, needsUpgradeHold } from "../../../../src/daemon/recovery/precautions.ts";
import { LOG_VERSION, PREVIOUS_RELEASE } from "../../../../src/model/index.ts";
import { recover, server } from "./sources.ts";

describe("a recovery", () => {
  it("delays new locks if a log entry is missing or a server's log is discarded", async () => {
    const complete = await recover([server("s1", "a1")]);
    const check = (missing: string[], released: typeof complete.released) => {
      const trace = { ...complete.trace, missing, uncertain: [] };
      return mayLoseWrites({ ...complete, trace, released }, []);
    };
    const other = server("s2", "x1");
    assert.deepEqual(
      [check([], []), check(["entry 3"], []), check([], [other]), check(["entry 3"], [other])],
      [false, true, true, true],
    );
  });

  it("holds the upgrade only on a server with the previous data format", () => {
    const source = server("s1", "a1");
    const holds = [PREVIOUS_RELEASE.logVersion, LOG_VERSION, undefined].map((version) =>
      needsUpgradeHold({ ...source, log: source.log && { ...source.log, version } }),
    );
    assert.deepEqual(holds, [true, false, false]);
  });
});
