// The decisions of a recovery that protect writes and locks which it cannot see.
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { loadBase } from "../../../../src/daemon/recovery/base.ts";
import {
  groupHistories,
  isSettledBy,
  listUnseenMajority,
  toHistory,
} from "../../../../src/daemon/recovery/histories.ts";
import { planFromOwnFiles, planFromSnapshot } from "../../../../src/daemon/recovery/own-files.ts";
import { toReleasedLog } from "../../../../src/daemon/recovery/plan.ts";
import { mayLoseWrites } from "../../../../src/daemon/recovery/precautions.ts";
import type { Source } from "../../../../src/daemon/recovery/sources/source.ts";
import { asNodeId } from "../../../../src/lib/util/ids.ts";
import { encodeCommand, StateStore } from "../../../../src/server/state/index.ts";
import { key, node, SESSION, session } from "../../server/state/harness.ts";
import { raiseVersion } from "../backup/commands.ts";
import { backup, inEpoch, plan, recover, server, snapshot } from "./sources.ts";

/** Parses a list such as "a b c?", in which "?" marks a learner. */
function parseServers(text: string) {
  return text.split(" ").map((word) => ({
    id: asNodeId(word.replace("?", "")),
    name: word.replace("?", ""),
    address: "127.0.0.1:1",
    suffrage: word.endsWith("?") ? ("learner" as const) : ("voter" as const),
  }));
}

function withServers(text: string, source: Source): Source {
  return { ...source, configuration: { ...source.configuration, servers: parseServers(text) } };
}

describe("the delay of all locks after a recovery", () => {
  it("follows a stop time, or a snapshot with gaps", async () => {
    const complete = await recover([server("s1", "a1")]);
    for (const flaw of [{ hasPassedPoint: true }, { hasGaps: true }])
      assert.ok(
        mayLoseWrites({ ...complete, trace: { ...complete.trace, uncertain: [], ...flaw } }, []),
      );
  });

  for (const [before, after, isDelayed] of [
    ["a b c", "a", true],
    ["a", "a", true],
    ["a b c", "a b", false],
    ["a b c", "a b?", true],
    ["a b c", "a x y", true],
    ["a b c d", "a b", true],
    ["a b c x? y?", "a b", false],
    ["a b c x? y?", "a x y", true],
  ] as const)
    it(`is ${isDelayed ? "" : "not "}needed for uncertain writes if ${before} become ${after}`, async () => {
      const planned = await recover([withServers(before, server("a", "a1"))]);
      const trace = { ...planned.trace, uncertain: ["later writes"] };
      assert.equal(mayLoseWrites({ ...planned, trace }, parseServers(after)), isDelayed);
    });

  it("is not needed to keep the delay of a lock that the replayed log has freed", async () => {
    const empty = { blocks: [], index: 0, hasGaps: false } as never;
    const state = await loadBase(empty, async () => {});
    const registration = {
      node: node("n1"),
      skipNodeUpdate: false,
      service: undefined,
      checks: [],
    };
    const lock = { verb: "lock", key: key("k"), value: Buffer.of(), flags: 0n, session: SESSION };
    const commands = [
      raiseVersion(),
      encodeCommand({ type: "catalog.register", body: registration }),
      encodeCommand({
        type: "session.create",
        body: { session: session({ nodeChecks: [], lockDelayNs: 15e9 }) },
      }),
      encodeCommand({ type: "kv.write", body: lock as never }),
      encodeCommand({ type: "session.destroy", body: { id: SESSION } }),
    ];
    for (const [at, data] of commands.entries()) state.apply(at + 1, data);
    const blocks = [Buffer.concat([...state.snapshot().chunks()])];
    const delayed: string[] = [];
    const loaded = new StateStore({
      pause: async () => {},
      onEvents: (events) =>
        delayed.push(...events.flatMap((each) => ("key" in each ? each.key : []))),
    });
    await loaded.restore(async () => blocks.shift() ?? new Uint8Array(), {
      index: commands.length,
    });
    assert.deepEqual(delayed, ["k"]);
  });
});

describe("the servers that a recovery has not examined", () => {
  for (const [members, seen, unseen] of [
    ["a b c", "a", "b c"],
    ["a b c", "a b", ""],
    ["a b c d", "a b", ""],
    ["a b c x? y?", "a b", ""],
  ] as const)
    it(`are ${unseen === "" ? "no" : "a"} majority of ${members} beside ${seen}`, () => {
      const sources = seen.split(" ").map((name) => withServers(members, server(name, "a1")));
      // A copy of a server's files does not show that the server has stopped.
      const copy: Source = { ...server("c", "a1"), kind: "directory" };
      const survey = { sources: [...sources, copy], unseen: [] };
      assert.equal(listUnseenMajority(survey, toHistory(sources)).join(" "), unseen);
    });

  it("may have a leader if an examined server follows one of them", async () => {
    const sources = [{ ...server("a", "a1"), leaderId: "b" }];
    assert.match((await recover(sources)).leaderEvidence ?? "", /a is receiving messages/);
    assert.equal((await recover([...sources, server("b", "a1")])).leaderEvidence, undefined);
  });
});

describe("the histories of a recovery", () => {
  it("keep a diverged log apart, in either order", () => {
    const sources = [server("s1", "a1"), { ...server("s2", "x1"), hasDiverged: true }];
    for (const list of [sources, sources.toReversed()])
      assert.equal(groupHistories(list).length, 2);
  });

  it("need an explicit choice if one has a leader and another has a server and a backup", async () => {
    const leader: Source = { ...server("s1", "a1"), condition: "leader" };
    const rivals = [server("s2", "x1"), backup("b", "x1")].map((each) => inEpoch("other.0", each));
    assert.equal((await plan([leader, ...rivals])).kind, "choose");
  });

  it("give up an archive only as far as a released log of its epoch reaches", () => {
    const lineage = { ancestors: [], released: [toReleasedLog(server("s1", "a1 b1"))] };
    const sources = [
      backup("b", "a1 b1"),
      backup("b", "a1 b1 c1"),
      inEpoch("other.0", backup("b", "a1")),
      server("s2", "a1"),
    ];
    const verdicts = sources.map((source) => isSettledBy({ lineage }, source));
    assert.deepEqual(verdicts, [true, false, false, false]);
  });
});

describe("a recovery from one server's files", () => {
  const toSurvey = (own: Source) => ({ sources: [own], unseen: [] });

  it("refuses a log with a missing entry, or a snapshot with gaps", async () => {
    assert.equal((await planFromOwnFiles(toSurvey(server("s1", "a1 b1")))).kind, "install");
    const salvaged = {
      ...server("s1", "a1 b1", 1),
      snapshots: [snapshot("a1", { hasGaps: true })],
    };
    for (const own of [server("s1", "a1 b1 c1", 3), salvaged])
      await assert.rejects(planFromOwnFiles(toSurvey(own)), { code: "corrupt" });
  });

  it("replaces them with a snapshot file that lacks their writes only if it is forced", async () => {
    const file = backup("b", "a1");
    for (const own of [server("s1", "a1 b1"), inEpoch("other.0", server("s1", "x1"))]) {
      await assert.rejects(planFromSnapshot(toSurvey(own), file, false), { code: "conflict" });
      assert.equal((await planFromSnapshot(toSurvey(own), file, true)).kind, "install");
    }
    const same = await planFromSnapshot(toSurvey(server("s1", "a1")), file, false);
    assert.equal(same.kind, "install");
  });
});
