import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { setImmediate } from "node:timers/promises";
import { FrameReader } from "../../../../src/cluster/rpc/frame-reader.ts";
import { FRAME_KIND } from "../../../../src/cluster/rpc/frames.ts";
import { KeptPages, MAX_KEPT_PAGES, PageSender } from "../../../../src/cluster/rpc/kept-pages.ts";
import { MAX_FRAME_BYTES } from "../../../../src/cluster/rpc/limits.ts";
import { RpcSendQueue } from "../../../../src/cluster/rpc/send-queue.ts";
import { decodeMsgpack } from "../../../../src/lib/util/encoding/msgpack.ts";

/** Larger than a frame, so that a reference could overtake its page. */
const PAGE_BYTES = 2 * MAX_FRAME_BYTES;
const createPage = (byte: number): Buffer => Buffer.alloc(PAGE_BYTES, byte);

/** Sends the lists at once over a congested connection, and checks what each call receives. */
async function sendLists(lists: readonly (readonly Buffer[])[]) {
  const kept = new KeptPages();
  const received = lists.map((): Uint8Array[] => []);
  const counts = { bytes: 0, kept: 0, dropped: 0 };
  const reader = new FrameReader(MAX_FRAME_BYTES, (kind, body) => {
    const [number, field] = decodeMsgpack(body) as [number, unknown];
    if (kind === FRAME_KIND.keepPage) {
      kept.keep(number, field);
      counts.kept += 1;
    } else if (kind === FRAME_KIND.dropPage) {
      kept.drop(number);
      counts.dropped += 1;
    } else received[number]?.push(kept.resolve(field));
  });
  const outbox = new RpcSendQueue({
    write(bytes) {
      counts.bytes += bytes.length;
      reader.push(Buffer.from(bytes));
      return false;
    },
  });
  const sender = new PageSender(outbox);
  const sending = lists.map(async (pages, id) => {
    using _list = sender.openList();
    for (const page of pages) await sender.send(id, page);
  });
  while (outbox.bulkBytes > 0) {
    outbox.drained();
    await setImmediate();
  }
  await Promise.all(sending);
  const identify = (pages: readonly Uint8Array[]) => pages.map((page) => [page[0], page.length]);
  assert.deepEqual(received.map(identify), lists.map(identify));
  assert.equal(counts.dropped, counts.kept, "an idle connection keeps no page");
  return counts;
}

describe("the pages of one connection", () => {
  it("cross it only a few times if many calls share them", async () => {
    const { bytes } = await sendLists(Array(50).fill([1, 2].map(createPage)));
    assert.ok(bytes < 6 * PAGE_BYTES);
  });

  it("are not kept if no other call shares them", async () => {
    const { kept } = await sendLists([1, 2, 3].map((byte) => [createPage(byte)]));
    assert.equal(kept, 0);
  });

  it("reach their own calls if more recur than the peer keeps [slow]", async () => {
    const lists = Array.from({ length: MAX_KEPT_PAGES + 8 }, (_, at) =>
      [at, at + 100].map(createPage),
    );
    const { kept } = await sendLists([...lists, ...lists, ...lists]);
    assert.ok(kept > MAX_KEPT_PAGES);
  });

  it("are refused if they are unknown or too many", () => {
    const kept = new KeptPages();
    assert.throws(() => kept.resolve(0), { code: "corrupt" });
    for (let number = 0; number < MAX_KEPT_PAGES; number++) kept.keep(number, Buffer.of(1));
    assert.throws(() => kept.keep(MAX_KEPT_PAGES, Buffer.of(1)), { code: "corrupt" });
  });
});
