import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { CommandPool } from "../../../../src/daemon/recovery/command-pool.ts";
import type { Source } from "../../../../src/daemon/recovery/sources/source.ts";
import { server } from "./sources.ts";

async function readCommands(pool: CommandPool, source: Source) {
  const records = await pool.readLog(source);
  return records.map(({ entry }) => (entry.kind === "command" ? entry.data : assert.fail()));
}

describe("CommandPool", () => {
  it("reuses a buffer only for an identical command at the same index", async () => {
    const pool = new CommandPool();
    const first = await readCommands(pool, server("s1", "a1 b1"));
    const second = await readCommands(pool, server("s2", "a1 x1 c1"));
    assert.deepEqual(
      second.map((data, at) => data === first[at]),
      [true, true, false, false],
    );
    assert.deepEqual(second, await readCommands(new CommandPool(), server("s2", "a1 x1 c1")));
  });
});
