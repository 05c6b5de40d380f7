import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { judgeLog, LOG_START } from "../../../../src/cluster/raft/index.ts";
import { decodeSegment, encodeSegment } from "../../../../src/cluster/storage/record.ts";
import { toComparedLog } from "../../../../src/daemon/recovery/histories.ts";
import { planRecovery } from "../../../../src/daemon/recovery/index.ts";
import type { Source } from "../../../../src/daemon/recovery/sources/source.ts";
import { asLogIndex } from "../../../../src/lib/util/ids.ts";
import { extendLogHash, StateStore } from "../../../../src/server/state/index.ts";
import { command } from "../../cluster/storage/fixture.ts";
import { listKeys, put, raiseVersion } from "../backup/commands.ts";

const COMMON = {
  epoch: "c.0",
  configuration: { servers: [], epoch: "c.0" },
  lastWriteMs: 0,
  damage: [],
};

/** Parses a log such as "a1 b2", in which each word is a key and its term. Entry 1 raises the version. */
function parseLog(text: string) {
  const writes = text
    .split(" ")
    .map(([key = "", term], at) => ({ ...command(at + 2, Number(term)), data: put(key) }));
  return [{ ...command(1), data: raiseVersion() }, ...writes];
}

function server(name: string, text: string, lostIndex = 0): Source {
  const entries = parseLog(text);
  const { term, index, data } = entries.at(-1) ?? assert.fail();
  const records = [...decodeSegment(encodeSegment(entries, 0).bytes)].flatMap((each) => each ?? []);
  const end = { term, index };
  return {
    ...COMMON,
    name,
    kind: "server",
    end,
    log: {
      nodeId: name,
      head: undefined,
      isEndKnown: true,
      last: end,
      endHash: extendLogHash(0, data),
      newestEpoch: undefined,
    },
    snapshots: [],
    readRecords: async () => records.filter(({ entry }) => entry.index !== lostIndex),
  };
}

/** Returns a backup with a snapshot at entry 1, and one frame for each entry after `from`. */
function backup(name: string, text: string, from = 1): Source {
  const state = new StateStore({ pause: async () => {} });
  state.apply(1, raiseVersion());
  const blocks = [Buffer.concat([...state.snapshot().chunks()])];
  const frames = parseLog(text)
    .slice(1)
    .map(({ index, term, data }) => {
      state.apply(index, data);
      const trailer = { logHash: state.logHash ?? 0, term };
      return {
        after: index - 1,
        last: index,
        decode: async () => ({ commands: [{ index, data }], trailer }),
      };
    });
  return {
    ...COMMON,
    name,
    kind: "backup",
    end: { ...LOG_START, index: asLogIndex(state.lastIndex) },
    snapshots: [
      {
        ...LOG_START,
        index: asLogIndex(1),
        path: name,
        termEnds: [],
        read: async () => ({ blocks, correctedBits: 0 }),
      },
    ],
    listLogs: () => [{ after: from, read: async () => frames.slice(from - 1) }],
  };
}

function plan(sources: readonly Source[], keep = "") {
  return planRecovery({ sources, unseen: [] }, { keep, isForced: false });
}

async function recover(sources: readonly Source[], keep = "") {
  const planned = await plan(sources, keep);
  assert.equal(planned.kind, "install");
  return {
    keys: listKeys(await planned.trace.build()).join(""),
    judge: (source: Source) => judgeLog(planned.lineage, toComparedLog(source)),
  };
}

describe("the plan of a recovery", () => {
  it("fills a gap in a server's log from the backup, and continues with that log", async () => {
    const own = server("s1", "a1 b1 c1 d1", 3);
    const { keys, judge } = await recover([own, backup("b", "a1 b1")]);
    assert.deepEqual([keys, judge(own)], ["abcd", "contained"]);
  });

  it("drops a server's entries that the backup's later leader has overwritten", async () => {
    const own = server("s1", "a1 x1 y1 z1");
    const { keys, judge } = await recover([own, backup("b", "a1 b2")]);
    assert.deepEqual([keys, judge(own)], ["ab", "released"]);
  });

  it("contains only the unseen logs that are a prefix of the recovered one", async () => {
    const { judge } = await recover([server("s1", "a1 b3")]);
    const verdicts = ["a1", "a1 b3", "a1 b3 c3", "a1 x2", "a1 x1"].map((text) =>
      judge(server("s2", text)),
    );
    assert.deepEqual(verdicts, ["contained", "contained", undefined, undefined, undefined]);
  });

  it("does not contain an unseen log that has a missing entry", async () => {
    const own = server("s1", "a1 b1 c1", 3);
    const { keys, judge } = await recover([own]);
    assert.deepEqual(
      [keys, judge(own), judge(server("s2", "a1 b1"))],
      ["ac", "released", undefined],
    );
  });

  it("releases a log only as far as it was examined", async () => {
    const { judge } = await recover([server("s1", "a1 b2"), server("s2", "a1 x1")]);
    assert.deepEqual(
      [judge(server("s2", "a1 x1")), judge(server("s2", "a1 x1 y1"))],
      ["released", undefined],
    );
  });

  const FORKS = {
    "two backups that overlap": () => [backup("one", "a1 b1 c1"), backup("other", "a1 x2")],
    "two backups whose running hashes differ": () => [
      backup("one", "a1 b1 c1"),
      backup("other", "a1 x2 y2 z2", 4),
    ],
    "a backup and a later log": () => [backup("one", "a1 b1 c1"), server("other", "a1 x2")],
    "two logs of one term": () => [server("one", "a1 b1 c1"), server("other", "a1 x1")],
  };
  for (const [name, create] of Object.entries(FORKS))
    it(`asks for a choice between ${name}`, async () => {
      assert.equal((await plan(create())).kind, "choose");
      assert.equal((await recover(create(), "ONE")).keys, "abc");
    });

  it("asks for a choice while the replicas differ, and then releases all servers", async () => {
    const sources = ["s1", "s2"].map((name) => ({
      ...server(name, "a1"),
      condition: "mismatch" as const,
    }));
    assert.equal((await plan(sources)).kind, "choose");
    assert.deepEqual(sources.map((await recover(sources, "s2")).judge), ["released", "released"]);
  });

  it("uses a backup that was set aside as diverged only on request", async () => {
    const sources = [server("s1", "a1 x2"), { ...backup("b", "a1 b1 c1"), hasDiverged: true }];
    assert.equal((await recover(sources)).keys, "ax");
    const { keys, judge } = await recover(sources, "b");
    assert.deepEqual(
      [keys, judge(server("s1", "a1 x2")), judge(server("s2", "a1 x2"))],
      ["abc", "released", undefined],
    );
  });

  it("prefers the backup of a recovery to a longer backup of the replaced epoch", async () => {
    const later = {
      ...backup("new", "a1 b1"),
      epoch: "c.1.a",
      configuration: { servers: [], epoch: "c.1.a" },
    };
    assert.equal((await recover([backup("old", "a1 x1 y1"), later])).keys, "ab");
  });
});
