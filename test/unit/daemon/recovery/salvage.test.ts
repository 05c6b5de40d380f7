import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import type { RaftLogEntry } from "../../../../src/cluster/raft/index.ts";
import {
  DataEncryption,
  markForRefill,
  mergeLogs,
  openDataDirectory,
  openTrustedStorage,
  readIntactData,
} from "../../../../src/cluster/storage/index.ts";
import { decodeSegment, encodeSegment } from "../../../../src/cluster/storage/record.ts";
import { salvage } from "../../../../src/daemon/recovery/index.ts";
import { asLogIndex, asNodeId, asTerm } from "../../../../src/lib/util/ids.ts";
import { StateStore } from "../../../../src/server/state/index.ts";
import { hashState } from "../../../support/state-hash.ts";
import { findFile, flipBit, hashDirectory, zeroBlock } from "../../cluster/storage/file-damage.ts";
import {
  batch,
  command,
  createSeededRandom,
  hardState,
  metaAt,
  StorageFixture,
  saveSnapshot,
} from "../../cluster/storage/fixture.ts";
import { listKeys, put, raiseVersion } from "../backup/commands.ts";

const KEYS = Array.from({ length: 60 }, (_, at) => `k${String(at).padStart(2, "0")}`);

interface ClusterShape {
  readonly servers: number;
  readonly isEncrypted?: boolean;
  /** Whether a restart has moved the entries to a table. */
  readonly hasTables?: boolean;
  /** Whether the log lacks its first 50 entries, and each server has a snapshot of several blocks. */
  readonly isCompacted?: boolean;
  readonly epoch?: string;
  /** Whether the entries form one segment, as after a repair. */
  readonly isOneBatch?: boolean;
}

/** Writes the data directories of stopped servers that hold `KEYS`. */
async function writeCluster(fixture: StorageFixture, shape: ClusterShape) {
  const { isEncrypted, hasTables, isCompacted, epoch = "c.0" } = shape;
  const servers = Array.from({ length: shape.servers }, (_, at) => ({
    id: asNodeId(`00000000-0000-4000-8000-00000000000${at}`),
    name: `s${at}`,
    address: "127.0.0.1:1",
    suffrage: "voter" as const,
  }));
  const configuration = { servers, epoch };
  const value = "v".repeat(isCompacted ? 25_000 : 500);
  const all = [raiseVersion(), ...KEYS.map((name, at) => put(name, value, 1_000, at + 1))];
  const entries: RaftLogEntry[] = [
    { kind: "config", term: asTerm(1), index: asLogIndex(1), configuration },
    ...all.map((data, at) => ({ ...command(at + 2), data })),
  ];
  const keyFile = isEncrypted ? join(fixture.directory, "key") : "";
  if (isEncrypted) writeFileSync(keyFile, randomBytes(32).toString("base64"), { mode: 0o600 });
  const directories = servers.map(({ name }) => join(fixture.directory, epoch + name));
  for (const [at, directory] of directories.entries()) {
    const encryption = await DataEncryption.open({ ...fixture, directory, keyFile });
    const options = {
      platform: { ...fixture.platform, files: encryption.files },
      directory,
      encryption,
    };
    await using data = await openDataDirectory(options);
    await data.nodeId(servers[at]?.id);
    const storage = await openTrustedStorage(options);
    if (isCompacted) {
      const state = new StateStore({ pause: async () => {} });
      for (const [offset, data] of all.slice(0, 49 + at).entries()) state.apply(offset + 2, data);
      await saveSnapshot(
        storage,
        { ...metaAt(50 + at), configuration },
        Buffer.concat([...state.snapshot().chunks()]),
      );
      await storage.log.compact(asLogIndex(50));
    }
    const stored = entries.slice(isCompacted ? 50 : 0);
    for (const part of shape.isOneBatch ? [stored, []] : stored.map((entry) => [entry]))
      await storage.log.write(batch(part, { hardState: hardState(1) }));
    await storage[Symbol.asyncDispose]();
    if (hasTables) await (await openTrustedStorage(options))[Symbol.asyncDispose]();
  }
  const find = (server: number, pattern: RegExp) => findFile(directories[server] ?? "", pattern);
  return { platform: fixture.platform, directories, keyFile, skipsGaps: false, find };
}

describe("salvage [slow]", () => {
  for (const hasTables of [false, true])
    it(`combines three encrypted ${hasTables ? "tables" : "logs"} that are damaged in different places`, async () => {
      await using fixture = await StorageFixture.create();
      const cluster = await writeCluster(fixture, { servers: 3, isEncrypted: true, hasTables });
      for (const at of [0, 1, 2])
        zeroBlock(cluster.find(at, hasTables ? /\.ldb$/ : /\.log$/), at * 0.3);
      const before = hashDirectory(fixture.directory);
      const { state, damage, missing, uncertain } = await salvage(cluster);
      assert.deepEqual([listKeys(state), damage.length, missing, uncertain], [KEYS, 3, [], []]);
      assert.equal(hashDirectory(fixture.directory), before);
    });

  for (const isEncrypted of [false, true])
    it(`combines the entries of one ${isEncrypted ? "encrypted" : "plain"} segment that is damaged on every server`, async () => {
      for (const hasTables of [false, true]) {
        await using fixture = await StorageFixture.create();
        const cluster = await writeCluster(fixture, {
          servers: 2,
          isEncrypted,
          hasTables,
          isOneBatch: true,
        });
        for (const at of [0, 1])
          zeroBlock(cluster.find(at, hasTables ? /\.ldb$/ : /\.log$/), 0.2 + at * 0.4);
        const { state, missing, uncertain } = await salvage(cluster);
        assert.deepEqual([listKeys(state), missing, uncertain], [KEYS, [], []]);
      }
    });

  it("stops before a single server's damaged entry, unless told to skip it", async () => {
    await using fixture = await StorageFixture.create();
    const cluster = await writeCluster(fixture, { servers: 1 });
    flipBit(cluster.find(0, /\.log$/));
    const stopped = await salvage(cluster);
    const lost = listKeys(stopped.state).length;
    assert.match(
      stopped.missing.join("\n"),
      new RegExp(`^Log entry ${lost + 3},.*\n${59 - lost} intact`),
    );
    const skipped = await salvage({ ...cluster, skipsGaps: true });
    assert.deepEqual(listKeys(skipped.state), KEYS.toSpliced(lost, 1));
  });

  it("doubts the snapshot of a server that was about to be refilled", async () => {
    await using fixture = await StorageFixture.create();
    const cluster = await writeCluster(fixture, { servers: 1, isCompacted: true });
    const listDoubts = async () =>
      (await salvage(cluster)).uncertain.filter((text) => text.includes("about to be replaced"));
    assert.equal((await listDoubts()).length, 0);
    await markForRefill(fixture.platform.files, cluster.directories[0] ?? "", "it differs");
    assert.equal((await listDoubts()).length, 1);
  });

  it("reads a table that has lost its index", async () => {
    await using fixture = await StorageFixture.create();
    const cluster = await writeCluster(fixture, { servers: 1, hasTables: true });
    flipBit(cluster.find(0, /\.ldb$/), 1);
    assert.deepEqual(listKeys((await salvage(cluster)).state), KEYS);
  });

  it("is uncertain about later writes without the end of a majority's logs", async () => {
    await using fixture = await StorageFixture.create();
    const cluster = await writeCluster(fixture, { servers: 3 });
    flipBit(cluster.find(1, /\.log$/), 1);
    const { uncertain } = await salvage({
      ...cluster,
      directories: cluster.directories.slice(0, 2),
    });
    assert.match(uncertain.join(), /Later writes .*: s1, s2$/);
  });

  it("corrects one wrong bit in the only encrypted snapshot", async () => {
    await using fixture = await StorageFixture.create();
    const cluster = await writeCluster(fixture, {
      servers: 1,
      isEncrypted: true,
      isCompacted: true,
    });
    const intact = await salvage(cluster);
    flipBit(cluster.find(0, /state\.bin$/));
    const { state, uncertain } = await salvage(cluster);
    assert.equal(hashState(state), hashState(intact.state));
    assert.match(uncertain.join(), /single wrong bits/);
  });

  it("reads each block of a snapshot into a buffer that can be released by itself", async () => {
    await using fixture = await StorageFixture.create();
    const { directories } = await writeCluster(fixture, { servers: 1, isCompacted: true });
    const { snapshots } = await readIntactData(fixture.platform.files, directories[0] ?? "");
    const { blocks } = (await snapshots[0]?.read()) ?? assert.fail();
    assert.ok(blocks.length > 1 && !blocks.includes(undefined));
    assert.equal(new Set(blocks.map((block) => block?.buffer)).size, blocks.length);
  });

  it("names the keys of a lost block, and takes them from other damaged snapshots", async () => {
    await using fixture = await StorageFixture.create();
    const cluster = await writeCluster(fixture, { servers: 3, isCompacted: true });
    for (const [at, fraction] of [0.5, 0, 0.95].entries())
      zeroBlock(cluster.find(at, /state\.bin$/), fraction);
    const alone = await salvage({ ...cluster, directories: cluster.directories.slice(0, 1) });
    const [, after = "", before = ""] =
      /after "(.+)" and before "(.+)"/.exec(alone.missing.join()) ?? [];
    assert.deepEqual(
      listKeys(alone.state),
      KEYS.filter((name) => name <= after || name >= before),
    );
    assert.notDeepEqual(listKeys(alone.state), KEYS);
    for (const directories of [cluster.directories, cluster.directories.slice(1)]) {
      const { state, missing } = await salvage({ ...cluster, directories });
      assert.deepEqual([listKeys(state), missing], [KEYS, []]);
    }
  });

  for (const isCompacted of [false, true])
    it(`applies later writes although the ${isCompacted ? "snapshot's header" : "entry"} with their epoch is lost`, async () => {
      await using fixture = await StorageFixture.create();
      const cluster = await writeCluster(fixture, { servers: 1, isCompacted });
      zeroBlock(cluster.find(0, isCompacted ? /state\.bin$/ : /\.log$/), 0);
      const { state } = await salvage({ ...cluster, skipsGaps: true });
      assert.deepEqual([state.epoch, listKeys(state).slice(-10)], ["", KEYS.slice(-10)]);
    });

  it("refuses directories of different epochs", async () => {
    await using fixture = await StorageFixture.create();
    const old = await writeCluster(fixture, { servers: 1 });
    const { directories } = await writeCluster(fixture, { servers: 1, epoch: "c.1.a" });
    await assert.rejects(
      salvage({ ...old, directories: [...old.directories, ...directories] }),
      /different timelines/,
    );
  });

  it("accepts a directory whose only record of a recovery is a damaged snapshot", async () => {
    await using fixture = await StorageFixture.create();
    const cluster = await writeCluster(fixture, { servers: 2, hasTables: true });
    const { state, configuration: previous } = await salvage(cluster);
    const recoveredAt = asLogIndex(state.lastIndex);
    const configuration = { ...previous, epoch: "c.1.a", recoveredAt };
    for (const directory of cluster.directories) {
      await using storage = await openTrustedStorage({ ...fixture, directory });
      const content = Buffer.concat([...state.snapshot().chunks()]);
      await saveSnapshot(storage, { ...metaAt(recoveredAt), configuration }, content);
    }
    writeFileSync(cluster.find(0, /meta\.json$/), "");
    assert.deepEqual(listKeys((await salvage(cluster)).state), KEYS);
  });

  it("follows the last leader's entries rather than a stale server's of a higher term", () => {
    const read = (terms: readonly number[], lostIndex = 0) => {
      const { bytes } = encodeSegment(
        terms.map((term, at) => command(at + 1, term)),
        0,
      );
      const records = [...decodeSegment(bytes)].flatMap((record) =>
        record?.entry.index === lostIndex ? [] : (record ?? []),
      );
      return { records, head: undefined, snapshots: [] };
    };
    const linked = mergeLogs([read([1, 2, 4], 2), read([1, 3]), read([1, 2])]);
    assert.deepEqual([linked.entries.get(2)?.term, [...linked.uncertain]], [2, []]);
    assert.deepEqual([...mergeLogs([read([1, 2, 4], 2), read([1, 3])]).uncertain], [2]);
  });

  it("reports a loss whenever random damage causes one", async () => {
    let losses = 0;
    for (let seed = 1; seed <= 24; seed++) {
      const random = createSeededRandom(seed);
      await using fixture = await StorageFixture.create();
      const [isEncrypted, hasTables, isCompacted] = [random(2) > 0, random(2) > 0, random(2) > 0];
      const cluster = await writeCluster(fixture, {
        servers: 1 + random(3),
        isEncrypted,
        hasTables,
        isCompacted,
      });
      const expected = hashState((await salvage(cluster)).state);
      const patterns = [
        hasTables ? /\.ldb$/ : /\.log$/,
        ...(isCompacted ? [/state\.bin$/, /meta\.json$/] : []),
      ];
      for (let round = 0; round < 4; round++) {
        const path = cluster.find(
          random(cluster.directories.length),
          patterns[random(patterns.length)] ?? /./,
        );
        (random(2) > 0 ? flipBit : zeroBlock)(path, random(100) / 100);
        const { state, missing, uncertain } = await salvage({ ...cluster, skipsGaps: round > 1 });
        if (hashState(state) === expected) continue;
        losses++;
        assert.ok(missing.length + uncertain.length > 0, `seed ${seed}`);
      }
    }
    assert.ok(losses > 0);
  });
});
