import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { printPlan } from "../../../../src/daemon/recovery/report.ts";
import { command } from "../../cluster/storage/fixture.ts";
import { put, raiseVersion } from "../backup/commands.ts";
import { backup, inEpoch, plan, recover, server, snapshot } from "./sources.ts";

describe("the trace of a history", () => {
  it("fills a gap in the longest log from a shorter one", async () => {
    const { keys, trace } = await recover([server("s1", "a1 b1 c2", 3), server("s2", "a1 b1")]);
    assert.deepEqual([keys, trace.hasGaps, trace.term], ["abc", false, 2]);
  });

  it("takes the unreadable end of one log from another", async () => {
    const sources = [
      server("s1", "a1 b1", 3),
      server("s2", "a1 b1"),
      { ...backup("b", "a1"), end: backup("b", "a1 b1").end },
    ];
    assert.equal((await recover(sources)).keys, "ab");
  });

  it("fills a gap in a backup from a log", async () => {
    const { keys, trace } = await recover([backup("b", "a1 b1 c1", 3), server("s1", "a1 b1")]);
    assert.deepEqual([keys, trace.missing], ["abc", []]);
  });

  it("compares the commands of backups that have no running hash", async () => {
    const create = (text: string) => backup(text, text, 1, false);
    assert.equal((await recover([create("a1 b1"), create("a1 b1 c1")])).keys, "abc");
    assert.equal((await plan([create("a1 x1"), create("a1 b1 c1")])).kind, "choose");
  });

  it("uses an older snapshot of a backup if the newest is damaged", async () => {
    const damaged = { ...snapshot("a1 b1", { blocks: [undefined] }), savedAtMs: 3_000 };
    const { keys, trace } = await recover([
      { ...backup("b", "a1"), snapshots: [snapshot("a1"), damaged] },
    ]);
    assert.deepEqual([keys, trace.damage.length, trace.index], ["a", 1, 2]);
  });

  it("merges backups in the order of their indexes", async () => {
    const sources = [
      backup("late", "a1 b1 c1", 3),
      backup("early", "a1"),
      backup("middle", "a1 b1", 2),
    ];
    for (const order of [sources, sources.toReversed()])
      assert.equal((await recover(order)).keys, "abc");
  });

  it("skips a corrected snapshot that cannot be loaded", async () => {
    const [block = assert.fail()] = (await snapshot("a1 b1").read()).blocks;
    const snapshots = [
      snapshot("a1 b1", { correctedBits: 1, blocks: [block.subarray(0, -9)] }),
      snapshot("a1", { correctedBits: 1 }),
    ];
    assert.equal((await recover([{ ...server("s1", "a1 b1 c1", 2), snapshots }])).keys, "abc");
  });

  it("contains no log if it has to start from a snapshot with a lost block", async () => {
    const snapshots = [snapshot("a1", { blocks: [undefined] })];
    const { keys, trace, judge } = await recover([{ ...server("s1", "a1 b1", 2), snapshots }]);
    assert.match(trace.missing.join(), /No snapshot has/);
    assert.deepEqual([keys, judge(server("s2", "a1"))], ["b", undefined]);
  });

  it("takes the keys of a server's damaged snapshot from an older one, and reports that", async () => {
    const snapshots = [snapshot("a1"), snapshot("a1 b1", { blocks: [undefined] })];
    const { keys, trace } = await recover([{ ...server("s1", "a1 b1 c1", 3), snapshots }]);
    assert.equal(keys, "ac");
    assert.match(trace.uncertain.join(), /Another snapshot supplied/);
  });

  it("prefers a damaged snapshot to an older, corrected one that the log does not continue", async () => {
    const [content = assert.fail()] = (await snapshot("a1 b1").read()).blocks;
    const snapshots = [
      snapshot("a1", { correctedBits: 1 }),
      snapshot("a1 b1", { blocks: [content.subarray(0, -9), undefined] }),
    ];
    assert.equal((await recover([{ ...server("s1", "a1 b1 c1", 3), snapshots }])).keys, "abc");
  });

  it("combines a backup that has no command at an index only with backups that agree", async () => {
    const frame = { after: 1, last: 2, decode: async () => ({ commands: [], trailer: undefined }) };
    const createEmpty = (name: string) => ({
      ...backup(name, "a1"),
      listLogs: () => [{ after: 1, read: async () => [frame] }],
    });
    assert.equal((await recover([createEmpty("one"), createEmpty("other")])).keys, "");
    const sources = [createEmpty("one"), backup("other", "a1", 1, false)];
    for (const order of [sources, sources.toReversed()])
      assert.equal((await plan(order)).kind, "choose");
  });

  it("fills a damaged block only from a snapshot with the same content", async () => {
    const [content = assert.fail()] = (await snapshot("a1").read()).blocks;
    const start = snapshot("a1", { blocks: [content.subarray(0, -9), undefined] });
    const end = snapshot("a1", { blocks: [undefined, content.subarray(-9)] });
    for (const [contentId, hasGaps] of [
      ["same", false],
      ["other", true],
    ] as const) {
      const snapshots = [
        { ...start, contentId: "same" },
        { ...end, contentId },
      ];
      const { trace } = await recover([{ ...server("s1", "a1 b1", 2), snapshots }]);
      assert.equal(trace.hasGaps, hasGaps);
    }
  });

  it("starts at the newest snapshot", async () => {
    const { keys } = await recover([
      { ...backup("b", "a1"), snapshots: [snapshot("a1"), snapshot("a1 b1")] },
    ]);
    assert.equal(keys, "ab");
  });

  it("reports a snapshot that comes from a salvage with gaps", async () => {
    const { trace } = await recover([
      { ...server("s1", "a1 b1", 2), snapshots: [snapshot("a1", { hasGaps: true })] },
    ]);
    assert.match(trace.uncertain.join(), /comes from a salvage/);
    assert.equal(trace.hasGaps, true);
  });

  it("does not apply a write that the servers refused, if nothing is missing", async () => {
    const entries = [
      { ...command(1), data: raiseVersion("ffffffffffff") },
      { ...command(2), data: put("of another epoch", "v", 2_000, 1) },
    ];
    assert.equal((await recover([server("s1", entries)])).keys, "");
  });

  it("reports a gap in a backup, and contains only the logs that end before it", async () => {
    const { keys, trace, judge } = await recover([
      backup("late", "a1 b1 c1 d1", 4),
      backup("early", "a1"),
    ]);
    assert.deepEqual([keys, trace.hasGaps], ["ad", true]);
    assert.match(trace.missing.join(), /^Log entries 3 to 4, written after [^,]+$/);
    assert.deepEqual(
      [judge(server("s1", "a1")), judge(server("s1", "a1 b1"))],
      ["contained", undefined],
    );
  });

  it("reports the unreadable end of a backup", async () => {
    const { trace } = await recover([{ ...backup("b", "a1"), end: backup("b", "a1 b1").end }]);
    assert.match(trace.missing.join(), /^Log entry 3,/);
  });

  it("applies each command of overlapping backups once", async () => {
    const { keys, trace } = await recover([
      backup("late", "a1 b1 c1", 2),
      backup("early", "a1 b1"),
    ]);
    assert.deepEqual([keys, trace.missing], ["abc", []]);
  });

  it("reports an entry that a later leader may have replaced, and does not contain its log", async () => {
    const { trace, judge } = await recover([server("s1", "a2 b4", 2), server("s2", "x3")]);
    assert.match(trace.uncertain.join(), /may have replaced log entry 2/);
    assert.deepEqual([trace.hasGaps, judge(server("s3", "x3"))], [true, undefined]);
  });

  it("drops the entries after a snapshot only if a later leader has saved it", async () => {
    for (const [leaderTerm, expected] of [
      [1, "ax"],
      [2, "a"],
    ] as const) {
      const saved = { ...backup("b", "a1"), snapshots: [snapshot("a1", { leaderTerm })] };
      const { keys, trace } = await recover([saved, server("s1", "a1 x1")]);
      assert.deepEqual([keys, trace.missing], [expected, []]);
    }
  });

  it("detects a backup that does not continue the snapshot", async () => {
    const own = { ...server("s1", "x1"), snapshots: [snapshot("x1")] };
    assert.equal((await plan([own, backup("b", "a1 b1", 2)])).kind, "choose");
  });

  it("uses a corrected snapshot only if the log cannot replace it, and then contains no log", async () => {
    const snapshots = [snapshot("a1 b1", { correctedBits: 1 })];
    for (const [lostIndex, verdict] of [
      [0, "contained"],
      [2, undefined],
    ] as const) {
      const { keys, judge } = await recover([
        { ...server("s1", "a1 b1 c1", lostIndex), snapshots },
      ]);
      assert.deepEqual([keys, judge(server("s2", "a1 b1"))], ["abc", verdict]);
    }
  });

  it("never replays the log or a snapshot from before the start of the epoch", async () => {
    const start = { ...snapshot("a1 b1", { correctedBits: 1 }), startsEpoch: true };
    const own = { ...server("s1", "x1 y1 c2"), snapshots: [snapshot("x1"), start] };
    assert.equal((await recover([own])).keys, "abc");
  });

  it("refuses to build the state if the backup has lost commands since the plan", async () => {
    const source = backup("b", "a1 b1");
    const planned = await plan([source]);
    assert.equal(planned.kind, "install");
    source.listLogs = () => [];
    await assert.rejects(planned.trace.build(), { code: "conflict" });
  });
});

describe("a recovery with a stop time", () => {
  for (const [name, create] of Object.entries({ server, backup }))
    it(`ends with the write at that time, although the ${name} has a later snapshot`, async () => {
      const source = {
        ...create("s1", "a1 b1 c1"),
        snapshots: [snapshot("a1"), snapshot("a1 b1 c1")],
      };
      const { keys, trace, judge } = await recover([source], { atMs: 3_000 });
      assert.deepEqual([keys, trace.timeMs, trace.missing, trace.uncertain], ["ab", 3_000, [], []]);
      assert.equal(judge(server("s2", "a1 b1 c1")), undefined);
    });

  it("warns in its plan only if that time precedes the first write", async () => {
    const sources = [server("s1", "a1 b1")];
    const hasWarning = async (atMs: number) => {
      const request = { keep: "", from: [], isConfirmed: false, isForced: false, atMs };
      const lines: unknown[] = [];
      const print = (...items: unknown[]) => lines.push(...items);
      const reporter = { print, onProgress: async () => {} };
      await printPlan(reporter, { sources, unseen: [] }, await plan(sources, { atMs }), request);
      return lines.join("\n").includes("may be empty");
    };
    assert.deepEqual([await hasWarning(1_000), await hasWarning(2_000)], [true, false]);
  });

  it("fails if every snapshot is later", async () => {
    const source = { ...backup("b", "a1 b1"), snapshots: [snapshot("a1 b1")] };
    await assert.rejects(plan([source], { atMs: 2_000 }), { code: "not-found" });
  });

  it("uses the epoch that had the store at that time", async () => {
    const start = { ...snapshot("a1 b1 c1", { timeMs: 3_000 }), startsEpoch: true };
    const sources = [
      inEpoch("c.1.a", { ...backup("diverged", "u1 v1 w1"), hasDiverged: true }),
      backup("oldest", "o1 p1 q1"),
      inEpoch("c.1.a", backup("previous", "x1 y1 z1")),
      inEpoch("c.2.a", { ...server("s1", "a1 b1 c1 d2"), snapshots: [start] }),
    ];
    for (const [atMs, expected] of [
      [2_000, "x"],
      [3_000, "abc"],
      [4_000, "xyz"],
      [5_000, "abcd"],
    ] as const)
      assert.equal((await recover(sources, { atMs, keep: "s1" })).keys, expected);
  });

  it("dates a snapshot without a time by the next command", async () => {
    const snapshots = ["a1", "a1 b1 c1"].map((text) => snapshot(text, { timeMs: 0 }));
    assert.equal(
      (await recover([{ ...server("s1", "a1 b1 c1 d1", 2), snapshots }], { atMs: 3_000 })).keys,
      "ab",
    );
  });
});
