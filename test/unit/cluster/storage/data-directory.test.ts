import assert from "node:assert/strict";
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { describe, it } from "node:test";
import {
  deletePeersFile,
  openDataDirectory,
  readPeersFile,
  toRaftConfiguration,
  writePeersInfo,
} from "../../../../src/cluster/storage/index.ts";
import { asNodeId } from "../../../../src/lib/util/ids.ts";
import { batch, hardState, StorageFixture } from "./fixture.ts";

const UUID = "0f2ad5fb-3c87-4b7e-9d62-6a0f3f1d7c11";

describe("openDataDirectory", () => {
  it("deletes snapshot uploads left by an interrupted restore, but keeps files with similar names", async () => {
    await using bench = await StorageFixture.create();
    const { directory, platform } = bench;
    const names = ["restore-00000000-0000-4000-8000-000000000001", "restore-me.snap"];
    await platform.files.makeDirectory(directory);
    for (const name of names) await platform.files.replace(join(directory, name), Buffer.from("x"));
    await using _data = await openDataDirectory(bench);
    assert.deepEqual(
      (await platform.files.list(directory)).filter((name) => name.startsWith("restore-")),
      ["restore-me.snap"],
    );
  });

  it("generates different node IDs for two directories on one host", async () => {
    await using bench = await StorageFixture.create();
    const open = (name: string) =>
      openDataDirectory({ platform: bench.platform, directory: join(bench.directory, name) });
    await using first = await open("first");
    await using second = await open("second");
    assert.notEqual(await first.nodeId(undefined), await second.nodeId(undefined));
  });

  it("creates a directory with a format file and a stable node ID", async () => {
    await using bench = await StorageFixture.create();
    const options = { platform: bench.platform, directory: join(bench.directory, "new") };
    const ids: string[] = [];
    for (let start = 0; start < 2; start++) {
      await using data = await openDataDirectory(options);
      ids.push(await data.nodeId(undefined));
    }

    assert.match(
      ids[0] ?? "",
      /^[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$/,
    );
    assert.equal(ids[1], ids[0]);
    assert.equal(await readFile(join(options.directory, "format.json"), "utf8"), '{"version":1}\n');
  });

  it("stores a configured node ID, like Consul's -node-id", async () => {
    await using bench = await StorageFixture.create();
    {
      await using data = await openDataDirectory(bench);
      assert.equal(await data.nodeId(UUID.toUpperCase()), UUID);
      await assert.rejects(data.nodeId("n1"), {
        code: "config",
        message: 'Cannot use node id "n1": it is not a UUID',
      });
    }
    await using data = await openDataDirectory(bench);
    assert.equal(await data.nodeId(undefined), UUID);
  });

  it("replaces a stored node ID with a configured one", async () => {
    await using bench = await StorageFixture.create();
    for (const wanted of [undefined, UUID]) {
      await using data = await openDataDirectory(bench);
      await data.nodeId(wanted);
    }
    await using data = await openDataDirectory(bench);
    assert.equal(await data.nodeId(undefined), UUID);
  });

  it("locks the directory until it is disposed", async () => {
    await using bench = await StorageFixture.create();
    {
      await using _data = await openDataDirectory(bench);
      await assert.rejects(openDataDirectory(bench), {
        code: "disk",
        message: /^Cannot lock data directory ".*": process \d+ uses it$/,
      });
    }
    await using _again = await openDataDirectory(bench);
  });

  it("rejects a newer format", async () => {
    await using bench = await StorageFixture.create();
    await writeFile(join(bench.directory, "format.json"), '{"version":99}');

    await assert.rejects(openDataDirectory(bench), {
      code: "disk",
      message: /: format 99 is newer than 13\. Run the newer version/,
    });
    await writeFile(join(bench.directory, "format.json"), '{"version":1}');
    await using _data = await openDataDirectory(bench); // the failed open released the lock
  });

  it("fails if the format file is malformed, or if it is missing although a Raft log exists", async () => {
    await using bench = await StorageFixture.create();
    await writeFile(join(bench.directory, "format.json"), "{");
    await assert.rejects(openDataDirectory(bench), { code: "corrupt", message: /format\.json": / });
    await using other = await StorageFixture.create();
    {
      await using storage = await other.open();
      await storage.log.load();
      await storage.log.write(batch([], { hardState: hardState(1) }));
    }
    await assert.rejects(openDataDirectory(other), {
      code: "corrupt",
      message: /format\.json": it is missing/,
    });
  });

  it("rejects a Consul server's directory with migration instructions", async () => {
    await using bench = await StorageFixture.create();
    await mkdir(join(bench.directory, "raft"));
    await writeFile(join(bench.directory, "raft", "raft.db"), "");

    await assert.rejects(openDataDirectory(bench), {
      code: "disk",
      message: /belongs to a Consul server.*snapshot save.*migration\.snapshot/,
    });
  });

  it("rejects an invalid node-id file", async () => {
    await using bench = await StorageFixture.create();
    await writeFile(join(bench.directory, "node-id"), "nobody");
    await using data = await openDataDirectory(bench);

    await assert.rejects(data.nodeId(undefined), {
      code: "corrupt",
      message: /node-id": "nobody" is not a node id/,
    });
  });
});

describe("peers.json", () => {
  const known = {
    servers: [{ id: asNodeId("a"), address: "10.0.0.1:8300", suffrage: "learner", name: "n1" }],
  } as const;

  it("accepts a list of servers (Raft protocol 3 format)", async () => {
    await using bench = await withPeers(
      '[{"id":"b","address":"10.0.0.2:8300"},{"id":"a","address":"10.0.0.9:8300","non_voter":true}]',
    );
    const file = await readPeersFile(bench.platform.files, bench.directory);
    assert.ok(file !== undefined);

    assert.deepEqual(toRaftConfiguration(file, known), {
      servers: [
        { id: "a", address: "10.0.0.9:8300", suffrage: "learner", name: "n1" },
        { id: "b", address: "10.0.0.2:8300", suffrage: "voter", name: "" },
      ],
    });
    await deletePeersFile(bench.platform.files, bench.directory);
    assert.equal(await readPeersFile(bench.platform.files, bench.directory), undefined);
  });

  it("accepts a list of known addresses (Raft protocol 2 format)", async () => {
    await using bench = await withPeers('["10.0.0.1:8300"]');
    const file = await readPeersFile(bench.platform.files, bench.directory);
    assert.ok(file !== undefined);

    assert.deepEqual(toRaftConfiguration(file, known), {
      servers: [{ id: "a", address: "10.0.0.1:8300", suffrage: "voter", name: "n1" }],
    });
    assert.throws(() => toRaftConfiguration(file, { servers: [] }), {
      code: "config",
      message: /has no server at "10.0.0.1:8300"/,
    });
  });

  const invalidFiles: readonly (readonly [string, RegExp])[] = [
    ["{}", /not a list of servers/],
    ["[]", /not a list of servers/],
    ["[", /peers\.json": /],
    ["[1]", /server 1 is not an object/],
    ['[{"id":"a"}]', /server 1 has no address/],
    ['[{"address":"1.2.3.4:1"}]', /server 1 has no id/],
    ['[{"id":"a","address":"1.2.3.4"}]', /address "1\.2\.3\.4": it is not host:port/],
    ['[{"id":"a","address":"1.2.3.4:1"},{"id":"a","address":"1.2.3.5:1"}]', /"a" is listed twice/],
    ['[{"id":"a","address":"1.2.3.4:1","non_voter":true}]', /none of the servers is a voter/],
    ['[{"id":"a","address":"1.2.3.4:1","non_voter":"no"}]', /non_voter is neither true nor false/],
  ];
  for (const [text, message] of invalidFiles) {
    it(`rejects invalid content: ${text}`, async () => {
      await using bench = await withPeers(text);
      await assert.rejects(readPeersFile(bench.platform.files, bench.directory), {
        code: "config",
        message,
      });
    });
  }

  it("writes peers.info only if it does not exist", async () => {
    await using bench = await withPeers("[]");
    await writePeersInfo(bench.platform.files, bench.directory);
    const path = join(bench.directory, "raft", "peers.info");
    assert.match(await readFile(path, "utf8"), /non_voter/);
    await writeFile(path, "mine");
    await writePeersInfo(bench.platform.files, bench.directory);
    assert.equal(await readFile(path, "utf8"), "mine");
  });
});

async function withPeers(text: string): Promise<StorageFixture> {
  const bench = await StorageFixture.create();
  await mkdir(join(bench.directory, "raft"));
  await writeFile(join(bench.directory, "raft", "peers.json"), text);
  return bench;
}
