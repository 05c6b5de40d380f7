import assert from "node:assert/strict";
import { judgeLog, type Lineage, LOG_START } from "../../../../src/cluster/raft/index.ts";
import { decodeSegment, encodeSegment } from "../../../../src/cluster/storage/record.ts";
import { toComparedLog } from "../../../../src/daemon/recovery/histories.ts";
import { planRecovery } from "../../../../src/daemon/recovery/index.ts";
import type { PlanOptions } from "../../../../src/daemon/recovery/plan.ts";
import type {
  Source,
  SourceSnapshot,
  SourceSnapshotContent,
} from "../../../../src/daemon/recovery/sources/source.ts";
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

/**
 * Parses a log such as "a1 b2", in which each word is a key and its term. Entry 1 raises the
 * version, and entry N is written at second N.
 */
function parseLog(text: string) {
  const writes = text.split(" ").map(([key = "", term], at) => ({
    ...command(at + 2, Number(term)),
    data: put(key, "v", (at + 2) * 1_000),
  }));
  return [{ ...command(1), data: raiseVersion() }, ...writes];
}

export function server(
  name: string,
  log: string | ReturnType<typeof parseLog>,
  lostIndex = 0,
): Source {
  const entries = typeof log === "string" ? parseLog(log) : log;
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
    async *readRecords() {
      for (const record of records) if (record.entry.index !== lostIndex) yield [record];
    },
  };
}

/** Returns a backup with a snapshot at entry 1, and one frame for each entry after `from`. */
export function backup(name: string, text: string, from = 1, hasTrailers = true): Source {
  const state = new StateStore({ pause: async () => {} });
  state.apply(1, raiseVersion());
  const blocks = [Buffer.concat([...state.snapshot().chunks()])];
  const frames = parseLog(text)
    .slice(1)
    .map(({ index, term, data }) => {
      state.apply(index, data);
      const trailer = hasTrailers ? { logHash: state.logHash ?? 0, term } : undefined;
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
        savedAtMs: 1_000,
        termEnds: [],
        read: async () => ({ blocks, correctedBits: 0 }),
      },
    ],
    listLogs: () => [{ after: from, read: async () => frames.slice(from - 1) }],
  };
}

/** Returns a snapshot of the state at the end of a log. */
export function snapshot(
  text: string,
  content: Partial<SourceSnapshotContent> = {},
): SourceSnapshot {
  const entries = parseLog(text);
  const state = new StateStore({ pause: async () => {} });
  for (const { index, data } of entries) state.apply(index, data);
  const { term, index } = entries.at(-1) ?? assert.fail();
  const blocks = [Buffer.concat([...state.snapshot().chunks()])];
  return {
    term,
    index,
    path: text,
    termEnds: [],
    read: async () => ({ blocks, correctedBits: 0, ...content }),
  };
}

export function inEpoch(epoch: string, source: Source, lineage?: Lineage): Source {
  return { ...source, epoch, configuration: { servers: [], epoch, ...(lineage && { lineage }) } };
}

export function plan(sources: readonly Source[], options: Partial<PlanOptions> = {}) {
  return planRecovery({ sources, unseen: [] }, { keep: "", isForced: false, ...options });
}

/** Plans a new epoch and builds its state. `judge` tells why the epoch may replace a log. */
export async function recover(sources: readonly Source[], options: Partial<PlanOptions> = {}) {
  const planned = await plan(sources, options);
  assert.equal(planned.kind, "install");
  return {
    ...planned,
    keys: listKeys(await planned.trace.build()).join(""),
    judge: (source: Source) => judgeLog(planned.lineage, toComparedLog(source)),
  };
}
