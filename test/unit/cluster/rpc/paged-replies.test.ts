import assert from "node:assert/strict";
import { it } from "node:test";
import { setImmediate } from "node:timers/promises";
import { FrameReader } from "../../../../src/cluster/rpc/frame-reader.ts";
import { FRAME_KIND } from "../../../../src/cluster/rpc/frames.ts";
import { IncomingCalls } from "../../../../src/cluster/rpc/incoming-calls.ts";
import { MAX_FRAME_BYTES } from "../../../../src/cluster/rpc/limits.ts";
import { createRpcMetrics } from "../../../../src/cluster/rpc/metrics.ts";
import { RpcSendQueue } from "../../../../src/cluster/rpc/send-queue.ts";
import { createRealPlatform, streamPages } from "../../../../src/lib/platform/index.ts";
import type { ByteString } from "../../../../src/lib/util/byte-string.ts";
import { Scope } from "../../../../src/lib/util/scope.ts";
import { until } from "../../../support/until.ts";
import { createFakeBackend, READ } from "./helpers.ts";

it("sends a large first page before the rest of its list on a congested connection", async () => {
  await using scope = new Scope();
  const { clock, metrics, log } = createRealPlatform(scope, {
    log: { level: "error", write: () => undefined },
  });
  const kinds: number[] = [];
  const reader = new FrameReader(MAX_FRAME_BYTES, (kind) => kinds.push(kind));
  const outbox = new RpcSendQueue({
    write(bytes) {
      reader.push(Buffer.from(bytes));
      return false;
    },
  });
  const backend = createFakeBackend({
    "KV.Keys": async () => ({
      value: ["k".repeat(3 * MAX_FRAME_BYTES) as ByteString],
      meta: { index: 1, lastContactMs: 0, knownLeader: true },
      more: streamPages(clock, [["last" as ByteString]]),
    }),
  });
  const calls = new IncomingCalls({
    outbox,
    clock,
    metrics: createRpcMetrics(metrics),
    logger: log.logger,
    remote: "peer",
    handler: () => backend,
    restriction: () => undefined,
    sign: () => assert.fail(),
    isDraining: () => false,
    fail: (error) => assert.fail(error),
  });
  outbox.bulk(FRAME_KIND.pong, Buffer.of());
  outbox.flush();
  calls.call(1, "KV.Keys", { prefix: "", separator: "", options: READ });
  await until("the list has ended", async () => {
    await setImmediate();
    outbox.drained();
    return outbox.bulkBytes === 0 && kinds.includes(FRAME_KIND.endDown);
  });
  assert.deepEqual(kinds.slice(1, 4), [FRAME_KIND.reply, FRAME_KIND.page, FRAME_KIND.endDown]);
});
