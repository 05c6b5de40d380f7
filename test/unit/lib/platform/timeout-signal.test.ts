import { it } from "node:test";
import { setImmediate } from "node:timers/promises";
import { createTimeoutSignal } from "../../../../src/lib/platform/index.ts";
import { liveBytes } from "../../../support/memory.ts";
import { until } from "../../../support/until.ts";

it("fires a combined timeout signal after a garbage collection", async () => {
  const signal = AbortSignal.any([new AbortController().signal, createTimeoutSignal(200)]);
  await setImmediate();
  liveBytes();
  await until("the signal fires", () => signal.aborted);
});
