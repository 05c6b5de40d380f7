import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { chmodSync, symlinkSync, truncateSync, utimesSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { Readable } from "node:stream";
import { buffer, text } from "node:stream/consumers";
import { describe, it, type TestContext } from "node:test";
import { pack } from "tar-stream";
import {
  confineImageArchive,
  packFileSet,
  readConfigDigest,
  readFileSet,
} from "../../../../../src/workloads/agent/archive/index.ts";
import { readEntries } from "../../../../../src/workloads/agent/archive/stream-entries.ts";
import { createTempDirectory, removeDirectory } from "../../../../support/processes.ts";

const CONFIG = '{"architecture":"amd64"}';
const configDigest = createHash("sha256").update(CONFIG).digest("hex");

/** An export with a linked layer, and with other tags in every place that an engine reads. */
function createImageArchive(): Promise<Buffer> {
  const archive = pack();
  const image = { Config: "c.json", RepoTags: ["db:1"], Layers: ["a/layer.tar", "b/layer.tar"] };
  archive.entry({ name: "c.json" }, CONFIG);
  archive.entry({ name: "a/layer.tar" }, "layer");
  archive.entry({ name: "b/layer.tar", type: "symlink", linkname: "../a/layer.tar" });
  archive.entry({ name: "manifest.json" }, JSON.stringify([image, image]));
  for (const name of ["index.json", "oci-layout", "repositories"]) archive.entry({ name }, "db:1");
  archive.finalize();
  return buffer(archive);
}

describe("image archives", () => {
  const confine = async (archive: Buffer, digest: string, files: Map<string, string>) => {
    const expected = { tag: "own:1", configDigest: digest };
    for await (const entry of readEntries(confineImageArchive(Readable.from(archive), expected)))
      files.set(entry.header.name, await text(entry));
  };

  it("can set only the expected tag once they are confined", async () => {
    const archive = await createImageArchive();
    assert.equal(await readConfigDigest(Readable.from(archive)), configDigest);
    const files = new Map<string, string>();
    await confine(archive, configDigest, files);
    assert.deepEqual(JSON.parse(files.get("manifest.json") ?? ""), [
      { Config: "file-1", RepoTags: ["own:1"], Layers: ["file-2", "file-2"] },
    ]);
    const named = [...files.keys()].filter((name) => !name.startsWith("file-"));
    assert.deepEqual(named, ["manifest.json"]);
  });

  it("fail before the manifest if they hold another image or are truncated", async () => {
    const archive = await createImageArchive();
    const files = new Map<string, string>();
    await assert.rejects(confine(archive, "0".repeat(64), files), /it holds the image/);
    await assert.rejects(confine(archive.subarray(0, 1538), configDigest, files), /is invalid/);
    assert.equal(files.has("manifest.json"), false);
  });
});

describe("file sets", () => {
  const createDirectory = (t: TestContext): string => {
    const directory = createTempDirectory("f");
    t.after(() => removeDirectory(directory));
    writeFileSync(join(directory, "file"), "");
    return directory;
  };

  it("have a digest that survives a transfer and covers modes, but not times [slow]", async (t) => {
    const directory = createDirectory(t);
    symlinkSync("/nowhere", join(directory, "link"));
    writeFileSync(join(directory, "é".repeat(100)), "text");
    const { archive, digest } = await packFileSet(directory);
    assert.equal((await readFileSet(Readable.from(archive))).digest, digest);
    utimesSync(join(directory, "file"), 1, 1);
    assert.equal((await packFileSet(directory)).digest, digest);
    chmodSync(join(directory, "file"), 0o700);
    assert.notEqual((await packFileSet(directory)).digest, digest);
  });

  it("refuse sockets and large files", async (t) => {
    const directory = createDirectory(t);
    const server = createServer().listen(join(directory, "socket"));
    t.after(() => server.close());
    await once(server, "listening");
    await assert.rejects(packFileSet(directory), /socket is a socket, pipe or device/);
    truncateSync(join(directory, "file"), 17 * 1024 * 1024);
    await assert.rejects(packFileSet(directory), /larger than 16 MiB/);
  });
});
