import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { LOG_START } from "../../../../src/cluster/raft/index.ts";
import { findConfiguration } from "../../../../src/daemon/recovery/histories.ts";
import { planRecovery } from "../../../../src/daemon/recovery/index.ts";
import { findReasonToStop, printPlan } from "../../../../src/daemon/recovery/report.ts";
import type { Source } from "../../../../src/daemon/recovery/sources/source.ts";
import { asNodeId } from "../../../../src/lib/util/ids.ts";
import { voters as listVoters } from "../../cluster/storage/fixture.ts";
import { backup, inEpoch, plan, recover, server, snapshot } from "./sources.ts";

/** Gives a source a configuration with these voters and one learner. */
function withVoters(voters: readonly string[], source: Source): Source {
  const servers = [...voters, `learner-of-${source.name}`].map((name) => ({
    id: asNodeId(name),
    name,
    address: "127.0.0.1:1",
    suffrage: voters.includes(name) ? ("voter" as const) : ("learner" as const),
  }));
  return { ...source, configuration: { ...source.configuration, servers } };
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
      assert.equal((await recover(create(), { keep: "ONE" })).keys, "abc");
    });

  it("fails instead of offering a choice if a backup contradicts its own snapshot", async () => {
    const source = { ...backup("b", "a1 b1", 2), snapshots: [snapshot("x1")] };
    await assert.rejects(plan([source]), { name: "ForkError" });
  });

  it("fails instead of offering a choice if the only log differs from its reported end", async () => {
    const readRecords = server("s1", "x1").readRecords ?? assert.fail();
    const source = { ...server("s1", "a1"), readRecords };
    await assert.rejects(plan([source]), { name: "ForkError" });
  });

  it("asks for a choice while the replicas differ, and then releases all servers", async () => {
    const sources = ["s1", "s2"].map((name) => ({
      ...server(name, "a1"),
      condition: "mismatch" as const,
    }));
    assert.equal((await plan(sources)).kind, "choose");
    assert.deepEqual(sources.map((await recover(sources, { keep: "s2" })).judge), [
      "released",
      "released",
    ]);
  });

  it("asks about a backup that was set aside as diverged", async () => {
    const sources = [server("s1", "a1 x2"), { ...backup("b", "a1 b1 c1"), hasDiverged: true }];
    assert.equal((await plan(sources)).kind, "choose");
    assert.equal((await recover(sources, { keep: "s1" })).keys, "ax");
    const { keys, judge } = await recover(sources, { keep: "b" });
    assert.deepEqual(
      [keys, judge(server("s1", "a1 x2")), judge(server("s2", "a1 x2"))],
      ["abc", "released", undefined],
    );
  });

  it("prefers the backup of a rewind to the longer backup that it has given up", async () => {
    const old = backup("old", "a1 x1 y1");
    const { lineage } = await recover([old], { atMs: 2_000 });
    assert.equal(
      (await recover([old, inEpoch("c.1.a", backup("new", "a1 b1"), lineage)])).keys,
      "ab",
    );
  });

  it("uses only the snapshot of the chosen replica if the replicas differ", async () => {
    const sources = ["a1", "x1"].map(
      (text): Source => ({
        ...server(text, "a1 b1"),
        snapshots: [snapshot(text)],
        condition: "mismatch",
      }),
    );
    assert.equal((await recover(sources, { keep: "x1" })).keys, "bx");
  });

  it("offers each server as a choice if one reports a mismatch, even with a leader", async () => {
    const sources: Source[] = [
      { ...server("s1", "a1"), condition: "leader" },
      { ...server("s2", "a1"), condition: "mismatch" },
      backup("b", "a1"),
    ];
    const planned = await plan(sources);
    assert.equal(planned.kind, "choose");
    assert.deepEqual(
      planned.choices.map((choice) => choice.sources[0]?.name),
      ["s1", "s2"],
    );
    assert.equal((await plan(sources, { keep: "s2" })).kind, "install");
  });

  it("is uncertain about later writes unless it has the logs of a majority", async () => {
    const sources = ["s1", "s2"].map((name) => withVoters(["s1", "s2"], server(name, "a1")));
    assert.deepEqual((await recover(sources)).trace.uncertain, []);
    assert.match((await recover(sources.slice(1))).trace.uncertain.join(), /Later writes .*: s1$/);
  });

  it("releases the other side of a fork, and keeps unseen logs of the forked epoch", async () => {
    const other = server("other", "a1 x1");
    const ofLogs = await recover([server("one", "a1 b1 c1"), other], { keep: "one" });
    assert.deepEqual(ofLogs.released, [other]);
    const ofBackups = await recover(FORKS["two backups that overlap"](), { keep: "one" });
    assert.equal(ofBackups.judge(server("unseen", "a1 x2")), undefined);
  });

  it("releases no server when all sources are backups", async () => {
    const { released } = await recover(FORKS["two backups that overlap"](), { keep: "one" });
    assert.deepEqual(released, []);
  });

  it("contains the logs of earlier epochs only if its snapshot is exact", async () => {
    const old = server("old", "a1");
    const { lineage } = await recover([old]);
    for (const hasGaps of [false, true]) {
      const own = { ...server("s1", "a1 b1", 2), snapshots: [snapshot("a1", { hasGaps })] };
      const { judge } = await recover([inEpoch("c.1.a", own, lineage)]);
      assert.equal(judge(old), hasGaps ? undefined : "contained");
    }
  });

  it("needs force if writes may be missing and a source could still be examined", async () => {
    const unseen = [true, false].map((isWithinReach) => ({
      name: "s2",
      reason: "",
      isWithinReach,
    }));
    for (const [lostIndex, obstacles] of [
      [0, 0],
      [3, 1],
    ]) {
      const sources = [withVoters(["s1"], server("s1", "a1 b1 c1", lostIndex))];
      const planned = await planRecovery({ sources, unseen }, { keep: "", isForced: false });
      assert.equal(planned.kind === "install" && planned.obstacles.length, obstacles);
    }
  });

  it("needs force if a server has seen a later epoch that was not examined", async () => {
    const own = server("s1", "a1");
    const log = own.log && { ...own.log, newestEpoch: "c.1.a" };
    const { obstacles, replaces } = await recover([
      { ...own, log, condition: "leader" },
      backup("b", "a1"),
    ]);
    assert.deepEqual([obstacles.length, replaces], [1, "c.1.a"]);
  });

  it("finds no data in an empty directory, and refuses to keep it", async () => {
    const empty = { ...server("s1", "a1"), end: LOG_START, configuration: undefined };
    assert.equal((await plan([empty])).kind, "no-data");
    await assert.rejects(plan([empty, server("s2", "a1")], { keep: "s1" }), {
      code: "bad-request",
    });
  });
});

describe("the recovery of a cluster that can continue", () => {
  it("keeps the leader, and releases only the servers that its epoch does not contain", async () => {
    const contained = server("contained", "a1");
    const longer = server("longer", "a1 x1");
    const { lineage } = await recover([contained]);
    const follower = inEpoch("c.1.a", server("s2", "a1 b2"), lineage);
    const leader: Source = { ...follower, name: "s1", condition: "leader" };
    const planned = await plan([follower, leader, contained, longer, backup("b", "a1 x1")], {
      keep: "s1",
    });
    assert.equal(planned.kind, "continue");
    assert.deepEqual([planned.leader, planned.released], [leader, [longer]]);
  });

  it("starts a new epoch if it is forced or has a stop time", async () => {
    const leader: Source = { ...server("s1", "a1"), condition: "leader" };
    for (const options of [{ isForced: true }, { atMs: 2_000 }])
      assert.equal((await plan([leader], options)).kind, "install");
  });

  it("waits for an election only if a majority of the voters is intact", async () => {
    for (const [voters, expected] of [
      [["s1", "s2", "s3"], "wait"],
      [["s1", "s2", "s3", "s4"], "install"],
    ] as const) {
      const sources = voters.map((name, at) =>
        withVoters(voters, { ...server(name, "a1"), condition: at < 2 ? "intact" : "unused" }),
      );
      assert.equal((await plan(sources)).kind, expected);
    }
  });
});

describe("the choice of a history", () => {
  /** Returns a server of an epoch that was recovered from "a1 b1", and has then written c. */
  async function createSuccessor(): Promise<Source> {
    const { lineage } = await recover([server("s1", "a1 b1")]);
    return inEpoch("c.1.a", server("new", "a1 b1 c2"), lineage);
  }
  const createFile = (text: string): Source => ({ ...backup("file", text), kind: "snapshot" });

  it("is automatic if the later epoch contains every server and given file", async () => {
    const setAside: Source = { ...server("aside", "a1 b1"), kind: "set-aside" };
    const sources = [server("s2", "a1"), createFile("a1 b1"), setAside, await createSuccessor()];
    assert.equal((await recover(sources)).keys, "abc");
  });

  const RIVALS = {
    "a set of files with a later write": (): Source => ({
      ...server("aside", "a1 b1 x1"),
      kind: "set-aside",
    }),
    "a server with a later write": () => server("s3", "a1 b1 x1"),
    "a server with a write of another term": () => server("s3", "a1 x2"),
    "a diverged server": () => ({ ...server("s3", "a1"), hasDiverged: true }),
    "a server whose epoch is unreadable": () => ({
      ...server("s3", "a1"),
      epoch: undefined,
      configuration: undefined,
    }),
    "a file with a later write": () => createFile("a1 b1 x1"),
    "a diverged file": () => ({ ...createFile("a1"), hasDiverged: true }),
    "a file of another cluster": () => inEpoch("d.0", createFile("a1")),
    "the backup of an even later epoch": () => inEpoch("c.2.a", backup("b", "a1")),
  };
  for (const [name, createRival] of Object.entries(RIVALS))
    it(`is left to the operator if there is ${name}`, async () => {
      const sources = [
        await createSuccessor(),
        server("s2", "a1"),
        backup("old", "a1"),
        createRival(),
      ];
      assert.equal((await plan(sources)).kind, "choose");
    });

  it("ignores the backup of another cluster", async () => {
    assert.equal(
      (await recover([inEpoch("d.0", backup("b", "x1")), server("s1", "a1")])).keys,
      "a",
    );
  });

  it("keeps the writes since an earlier recovery of the chosen source, except in an export", async () => {
    const sources = [server("s2", "a1 b1"), await createSuccessor()];
    assert.equal((await recover(sources, { keep: "s2" })).keys, "abc");
    assert.equal((await recover(sources, { keep: "s2", isExport: true })).keys, "ab");
  });

  it("returns to the chosen history if the earlier recovery lacks one of its writes", async () => {
    const sources = [server("s2", "a1"), server("s3", "a1 b1 x1"), await createSuccessor()];
    const { keys, replaces, obstacles } = await recover(sources, { keep: "s2" });
    assert.deepEqual([keys, replaces, obstacles], ["abx", "c.1.a", []]);
  });

  it("adds a log whose epoch is unreadable to the only history", async () => {
    const unknown = { ...server("s2", "a1 b1"), epoch: undefined, configuration: undefined };
    const { keys, history } = await recover([unknown, server("s1", "a1")]);
    assert.deepEqual([keys, history.epoch], ["ab", "c.0"]);
  });

  it("offers the backup of a later epoch beside the servers of several clusters", async () => {
    const planned = await plan([
      server("s1", "a1"),
      inEpoch("d.0", server("s2", "x1")),
      inEpoch("c.1.a", backup("b", "a1 b1")),
    ]);
    assert.equal(planned.kind === "choose" && planned.choices.length, 3);
  });

  it("tells apart clusters without epochs by their servers", async () => {
    const create = (name: string, peer: string) =>
      withVoters([name, peer], inEpoch("", server(name, "a1")));
    assert.equal((await plan([create("s1", "s2"), create("s3", "s2")])).kind, "install");
    assert.equal((await plan([create("s1", "s2"), create("s3", "s4")])).kind, "choose");
  });

  it("takes the configuration from the newest undamaged log", async () => {
    const older = withVoters(["s1"], server("s1", "a1"));
    const newer = withVoters(["s2"], server("s2", "a1 b1"));
    const damaged = { ...server("s3", "a1 b1 c1"), damage: ["a block"] };
    assert.equal((await recover([older, damaged, newer])).trace.configuration, newer.configuration);
  });
});

describe("the configuration of a history", () => {
  const source = withVoters(["s1"], server("s1", "a1"));

  it("comes from a shorter log if the longest has none of the current epoch", () => {
    for (const configuration of [undefined, { servers: [], epoch: "earlier.0" }]) {
      const longest = { ...server("s2", "a1 b1"), configuration };
      assert.equal(findConfiguration([longest, source]), source.configuration);
    }
  });

  it("is found although no source has a readable epoch", () => {
    assert.equal(findConfiguration([{ ...source, epoch: undefined }]), source.configuration);
  });
});

describe("a backup that a restore drill has also written to", () => {
  async function createBackups() {
    const { lineage } = await recover([backup("production", "a1")]);
    return [backup("production", "a1 b1 c1"), inEpoch("c.1.x", backup("drill", "a1 x1"), lineage)];
  }

  it("needs a choice, even beside a stale server that the drill contains", async () => {
    const backups = await createBackups();
    assert.equal((await plan(backups)).kind, "choose");
    assert.equal((await plan([server("s1", "a1"), ...backups])).kind, "choose");
  });

  it("needs no second choice in a later recovery", async () => {
    const backups = await createBackups();
    const { keys, lineage } = await recover(backups, { keep: "production" });
    assert.equal(keys, "abc");
    const next = inEpoch("c.2.y", backup("next", "a1 b1 c1 d1"), lineage);
    assert.equal((await recover([...backups, next])).keys, "abcd");
  });

  it("does not replace a running leader that the drill contains", async () => {
    const [, drill = assert.fail()] = await createBackups();
    assert.equal(
      (await plan([{ ...server("s1", "a1"), condition: "leader" }, drill])).kind,
      "choose",
    );
  });
});

describe("a recovery on a server that sees no other", () => {
  const configuration = { epoch: "c.0", servers: listVoters(["s1", "s2", "s3"]) };
  const own = { ...server("s1", "a1"), configuration };
  own.log = own.log && { ...own.log, nodeId: configuration.servers[0]?.id };

  async function run(source: Source, isGrowing: boolean, isForced = false) {
    const request = { keep: "", from: [], isConfirmed: true, isForced };
    const planned = await plan([source], { isForced, isBackupGrowing: async () => isGrowing });
    const lines: unknown[] = [];
    const reporter = {
      print: (...items: unknown[]) => lines.push(...items),
      onProgress: async () => {},
    };
    await printPlan(reporter, { sources: [source], unseen: [] }, planned, request);
    return { stop: findReasonToStop(planned, request), output: lines.join("\n") };
  }

  it("needs force to replace a live cluster with another timeline", async () => {
    const production = { ...backup("production", "a1 b1"), configuration };
    const planned = await plan([own, production, inEpoch("c.1.x", backup("drill", "x1"))], {
      keep: "drill",
      isBackupGrowing: async (sources) => sources.includes(production),
    });
    assert.ok(planned.kind === "install" && planned.leaderEvidence !== undefined);
  });

  it("needs force to keep its own side of a fork while the other side grows", async () => {
    const other = backup("other", "x1 y1");
    const planned = await plan([own, other], {
      keep: "s1",
      isBackupGrowing: async (sources) => sources.includes(other),
    });
    assert.ok(planned.kind === "install" && planned.leaderEvidence !== undefined);
  });

  it("first says to check the network", async () => {
    const { stop, output } = await run(own, false);
    assert.equal(stop, undefined);
    assert.match(output, /First check the network.*are off: s2, s3\..*Plan:/s);
  });

  for (const [evidence, source, isGrowing] of [
    ["the backup grows", own, true],
    ["a leader is in contact", { ...own, leaderId: "s2" }, false],
  ] as const)
    it(`needs force while ${evidence}`, async () => {
      const { stop, output } = await run(source, isGrowing);
      assert.equal(stop, "refused");
      assert.match(output, /the cluster has a leader/);
      assert.equal((await run(source, isGrowing, true)).stop, undefined);
    });
});
