import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { PROCESS_LINGER_MS } from "../../../../src/lib/platform/limits.ts";
import { RealProcesses } from "../../../../src/lib/platform/processes.ts";

function stall(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

describe("the output of a program", () => {
  it("is complete when the event loop stalls between its exit and the read of its pipe", async () => {
    const processes = new RealProcesses();
    const common = { timeoutMs: undefined, keepBytes: 100 };
    // The second program writes and exits while the first one's output is being handled. Node then
    // reaps both at once, before it has polled the second one's pipe.
    const onOutput = (): undefined => {
      stall(600);
      setImmediate(() => stall(PROCESS_LINGER_MS + 50));
    };
    const first = processes.run({ ...common, command: ["/bin/echo", "first"], onOutput });
    const second = processes.run({
      ...common,
      command: ["/bin/sh", "-c", "sleep 0.3; echo second"],
    });
    await new Promise((resolve) => process.nextTick(resolve)); // Both have been spawned.
    stall(100);
    await first;
    assert.equal((await second).output.retained.toString(), "second\n");
  });
});
