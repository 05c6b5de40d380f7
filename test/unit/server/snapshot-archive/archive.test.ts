import assert from "node:assert/strict";
import { mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { gzipSync } from "node:zlib";
import { pack } from "tar-stream";
import { LocalFileSystem } from "../../../../src/lib/platform/fs/files.ts";
import { asLogIndex, asNodeId, asTerm } from "../../../../src/lib/util/ids.ts";
import {
  checkStateFormat,
  inspectArchive,
  readArchive,
  writeArchive,
} from "../../../../src/server/snapshot-archive/index.ts";

const META = {
  index: asLogIndex(42),
  term: asTerm(3),
  configuration: {
    servers: [
      { id: asNodeId("a"), address: "10.0.0.1:8300", suffrage: "voter", name: "n1" },
      { id: asNodeId("b"), address: "10.0.0.2:8300", suffrage: "learner", name: "n2" },
    ],
  },
  configurationIndex: asLogIndex(7),
} as const;
const STATE = Buffer.alloc(3_000_000, "some state, ");
const files = new LocalFileSystem();
let directory: string;

before(async () => {
  directory = await mkdtemp(join(tmpdir(), "kvorum-archive-"));
});
after(() => rm(directory, { recursive: true }));

describe("snapshot archive", () => {
  it("round-trips the state, allows repeated reads and removes its temporary file", async () => {
    const bytes = await collect(writeArchive(content(STATE)));

    const archive = await read(bytes);
    const { id, sizeBytes, version, stateFormat, ...meta } = archive.header;

    assert.deepEqual(meta, META);
    assert.deepEqual(
      { id, sizeBytes, version, stateFormat },
      { id: "3-42-99", sizeBytes: STATE.length, version: 1, stateFormat: 1 },
    );
    assert.ok((await collect(archive.chunks())).equals(STATE));
    assert.ok((await collect(archive.chunks())).equals(STATE));
    await archive[Symbol.asyncDispose]();
    assert.deepEqual(await readdir(directory), []);
  });

  it("accepts an empty state", async () => {
    await using archive = await read(await collect(writeArchive(content(Buffer.alloc(0)))));
    assert.equal((await collect(archive.chunks())).length, 0);
  });

  it("propagates errors from the state source", async () => {
    async function* failing(): AsyncGenerator<Uint8Array> {
      yield Buffer.alloc(10);
      throw new Error("the disk is gone");
    }
    await assert.rejects(
      collect(writeArchive({ ...content(STATE), chunks: failing() })),
      /the disk is gone/,
    );
    await assert.rejects(
      collect(writeArchive({ ...content(STATE), sizeBytes: 10 })),
      /differs from the expected 10 bytes/,
    );
  });

  it("closes the state source when the consumer stops reading", async () => {
    let ended = false;
    async function* endless(): AsyncGenerator<Uint8Array> {
      try {
        for (;;) yield Buffer.from(Math.random().toString().repeat(5000));
      } finally {
        ended = true;
      }
    }
    for await (const _ of writeArchive({ ...content(STATE), sizeBytes: 1e9, chunks: endless() }))
      break;
    assert.equal(ended, true);
  });
});

describe("rejects an invalid snapshot archive before its state can be used", () => {
  const cases: readonly (readonly [string, () => Promise<Buffer>, RegExp])[] = [
    ["nothing", async () => Buffer.alloc(0), /^failed to decompress snapshot: EOF$/],
    [
      "a truncated gzip header",
      async () => Buffer.from("rubbish"),
      /^failed to decompress snapshot: unexpected EOF$/,
    ],
    [
      "rubbish",
      async () => Buffer.from("some rubbish that is longer"),
      /^failed to decompress snapshot: gzip: invalid header$/,
    ],
    [
      "a gzip of rubbish",
      async () => gzipSync(Buffer.alloc(2000, 65)),
      /^failed to read snapshot file: failed reading snapshot: /,
    ],
    [
      "a truncated file",
      async () => (await collect(writeArchive(content(STATE)))).subarray(0, 400),
      /^failed to read snapshot file: .*unexpected EOF$/,
    ],
    [
      "no checksums",
      () => buildArchive({ "meta.json": "{}", "state.bin": "x" }),
      /integrity of snapshot: file missing for "meta.json"$/,
    ],
    [
      "an unexpected file",
      () => buildArchive({ extra: "x" }),
      /unexpected file "extra" in snapshot$/,
    ],
    [
      "a wrong checksum",
      () =>
        buildArchive({
          "meta.json": "{}",
          "state.bin": "x",
          SHA256SUMS: `${"0".repeat(64)}  meta.json\n`,
        }),
      /hash check failed for "meta.json"$/,
    ],
  ];
  for (const [what, make, message] of cases) {
    it(what, async () => {
      const bytes = await make();
      await assert.rejects(read(bytes), { code: "internal", message });
      await assert.rejects(inspectArchive(toChunks(bytes)), { code: "internal", message });
      assert.deepEqual(await readdir(directory), []);
    });
  }

  it("detects a flipped bit at any position unless the bit is insignificant", async () => {
    const state = Buffer.from(Array.from({ length: 3000 }, (_, at) => (at * 7919) % 251));
    const whole = await collect(writeArchive(content(state)));
    for (let at = 12; at < whole.length; at += 37) {
      const broken = Buffer.from(whole);
      broken[at] = (broken[at] ?? 0) ^ 0x10;
      const header = await inspectArchive(toChunks(broken)).catch(() => undefined);
      // If the archive is accepted, the bit was insignificant, for example part of a file
      // timestamp.
      if (header !== undefined)
        assert.deepEqual(header.configuration, META.configuration, `byte ${at}`);
    }
  });

  it("rejects a state in a newer format", async () => {
    const header = await inspectArchive(toChunks(await collect(writeArchive(content(STATE)))));
    checkStateFormat(header);
    assert.throws(() => checkStateFormat({ ...header, stateFormat: 9 }), {
      message: /format 9 is newer than 1/,
    });
  });
});

function content(state: Buffer) {
  return { meta: META, id: "3-42-99", sizeBytes: state.length, chunks: toChunks(state) };
}

function read(bytes: Buffer) {
  return readArchive(toChunks(bytes), { files, spoolPath: join(directory, "spool") });
}

async function* toChunks(bytes: Buffer): AsyncGenerator<Buffer> {
  for (let at = 0; at < bytes.length; at += 10_000) yield bytes.subarray(at, at + 10_000);
}

async function collect(chunks: AsyncIterable<Uint8Array>): Promise<Buffer> {
  const parts: Uint8Array[] = [];
  for await (const chunk of chunks) parts.push(chunk);
  return Buffer.concat(parts);
}

async function buildArchive(contents: Readonly<Record<string, string>>): Promise<Buffer> {
  const tar = pack();
  for (const [name, text] of Object.entries(contents)) tar.entry({ name }, text);
  tar.finalize();
  return gzipSync(await collect(tar as AsyncIterable<Uint8Array>));
}
