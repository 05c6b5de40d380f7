import assert from "node:assert/strict";
import { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { describe, it } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { CallCancellation } from "../../../src/server/cancel.ts";
import { MAX_SNAPSHOT_DOWNLOADS, SNAPSHOT_CONTENDED_IDLE_MS } from "../../../src/server/limits.ts";
import { SnapshotDownloads } from "../../../src/server/snapshot-downloads.ts";
import { ManualClock } from "../../support/manual-clock.ts";

describe("SnapshotDownloads", () => {
  it("makes a save wait at the limit, and then fails only one stalled download", async () => {
    const clock = new ManualClock();
    const downloads = new SnapshotDownloads(clock);
    const open = () => downloads.track(Readable.from([Buffer.from("a")]), new CallCancellation());
    const oldest = open();
    const others = Array.from({ length: MAX_SNAPSHOT_DOWNLOADS - 1 }, open);
    const room = downloads.waitForRoom(new CallCancellation());
    assert.equal(await Promise.race([room, nextTurn("waiting")]), "waiting");
    clock.advanceTo(clock.now() + SNAPSHOT_CONTENDED_IDLE_MS);
    await room;
    await assert.rejects(text(oldest), { code: "timeout" });
    for (const other of others) assert.equal(await text(other), "a");
  });
});
