import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { setImmediate } from "node:timers/promises";
import { SettingsTrial } from "../../../src/cli/env/settings-trial.ts";
import type { ProgramExit } from "../../../src/cli/program/supervised-program.ts";
import { realClock } from "../../../src/lib/platform/index.ts";

/** Runs a fake program on virtual time. `isReady` gets its value of A, and its age in seconds. */
function startTrial(isReady: (value: string | undefined, ageSeconds: number) => boolean) {
  let now = 0;
  const timers = new Set<{ readonly at: number; readonly run: () => void }>();
  const after = (ms: number, run: () => void) => {
    const timer = { at: now + ms, run };
    timers.add(timer);
    return { [Symbol.dispose]: () => void timers.delete(timer) };
  };
  const starts: { readonly value: string | undefined; readonly at: number }[] = [];
  let end: ((exit: ProgramExit) => void) | undefined;
  const trial = new SettingsTrial({
    clock: Object.assign(Object.create(realClock), { now: () => now, after }),
    program: {
      isStopping: false,
      stopped: new AbortController().signal,
      refresh: () => end?.({ kind: "done", exitCode: 0, isRestartDue: true }),
      runOnce: (env) =>
        new Promise((resolve) => {
          starts.push({ value: env["A"], at: now });
          end = resolve;
        }),
    },
    createProbe: () => async () => {
      const { value, at = 0 } = starts.at(-1) ?? {};
      return isReady(value, (now - at) / 1_000) ? undefined : "status 500";
    },
    buildEnvironment: Object.fromEntries,
    trialMs: 60_000,
    waitMs: 0,
    turns: {},
    log() {},
    onConfirmed() {},
    onStatus() {},
  });
  void trial.run({ variables: new Map([["A", "1"]]), versions: [] });
  async function advance(seconds: number): Promise<void> {
    for (const until = now + seconds * 1_000; now < until; now += 500) {
      for (const timer of [...timers]) if (timer.at <= now && timers.delete(timer)) timer.run();
      await setImmediate();
    }
  }
  return { trial, advance, listValues: () => starts.map(({ value }) => value) };
}

describe("the readiness of a program under kvorum env", () => {
  it("keeps a program that is never ready if it has no earlier settings", async () => {
    const { trial, advance, listValues } = startTrial(() => false);
    await advance(400);
    assert.deepEqual([listValues(), trial.getStatus([]).Rollout?.Phase], [["1"], "unready"]);
  });

  it("undoes a change once the program has stopped being ready for 30 s", async () => {
    const { trial, advance, listValues } = startTrial((value, age) => value === "1" || age < 6);
    await advance(70);
    trial.update({ variables: new Map([["A", "2"]]), versions: [] });
    await advance(1);
    trial.takeTurn(trial.getStatus([]).Rollout?.Request ?? 0);
    await advance(30);
    assert.deepEqual(listValues(), ["1", "2"]);
    await advance(10);
    assert.deepEqual(listValues(), ["1", "2", "1"]);
    assert.match(trial.getStatus([]).Problem?.Message ?? "", /not ready after 30 s: status 500/);
  });
});
