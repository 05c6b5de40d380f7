import assert from "node:assert/strict";
import { it } from "node:test";
import { ROLLOUT_CHAIN } from "../ci-runs.ts";
import { formatRow, runChain } from "../promise-table.ts";
import { runInSandbox } from "../sandbox/sandbox.ts";

it("the promises of rollouts are kept through some events", async () => {
  const { promises, names } = await runInSandbox(
    { seed: ROLLOUT_CHAIN.seed, reusesModules: true },
    async ({ ROLLOUT_PATTERN, selectPromises }) => ({
      promises: ROLLOUT_PATTERN,
      names: selectPromises(ROLLOUT_PATTERN).map(({ name }) => name),
    }),
  );
  const failures: string[] = [];
  const confirmed = await runChain({ ...ROLLOUT_CHAIN, promises }, (row) =>
    failures.push(formatRow(row)),
  );
  assert.ok(failures.length === 0, failures.join("\n"));
  assert.deepEqual(new Set(confirmed), new Set(names));
});
