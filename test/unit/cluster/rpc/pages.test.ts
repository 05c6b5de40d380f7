import assert from "node:assert/strict";
import { it } from "node:test";
import { DeadlineScheduler } from "../../../../src/cluster/rpc/index.ts";
import { OutgoingCalls } from "../../../../src/cluster/rpc/outgoing-calls.ts";
import { RpcSendQueue } from "../../../../src/cluster/rpc/send-queue.ts";
import type { Clock } from "../../../../src/lib/platform/index.ts";
import { encodeMsgpack } from "../../../../src/lib/util/encoding/msgpack.ts";
import { getMorePages } from "../../../../src/model/index.ts";
import { ManualClock } from "../../../support/manual-clock.ts";

const LISTS = 40;
const PAGES = 40;

it("finishes older lists first when the client decodes pages slowly", async () => {
  const clock: Clock = Object.assign(new ManualClock(), { soon: setImmediate });
  const outbox = new RpcSendQueue({ write: () => true });
  const calls = new OutgoingCalls(outbox, new DeadlineScheduler(clock), clock);
  let decoded = 0;
  const readList = async (id: number): Promise<number> => {
    const response = calls.call("KV.List", {}, { timeoutMs: 1_000, onCancel: undefined });
    calls.replied(id, { value: [] }, true);
    using pages = getMorePages(await response) ?? assert.fail();
    for (let page = 0; page < PAGES; page++, decoded++) {
      calls.page(id, encodeMsgpack([id, page]));
      assert.deepEqual(await pages.next(), [id, page]);
    }
    return decoded;
  };
  const [first = 0] = await Promise.all(Array.from({ length: LISTS }, (_, at) => readList(at + 1)));
  assert.ok(first < (LISTS * PAGES) / 4, `the first list finished after ${first} pages`);
});
