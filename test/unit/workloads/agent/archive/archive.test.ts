import assert from "node:assert/strict";
import { mkdirSync, readdirSync, renameSync, statSync, writeFileSync } from "node:fs";
import { Readable } from "node:stream";
import { it } from "node:test";
import { gzipSync } from "node:zlib";
import type { Entry } from "../../../../../src/workloads/agent/archive/entry.ts";
import {
  checkFreeSpace,
  commitStagedContents,
  digestTree,
  discardStagedContents,
  stageContents,
  type Tree,
  TreeExtractor,
  TreePacker,
} from "../../../../../src/workloads/agent/archive/index.ts";
import { encodeHeader } from "../../../../../src/workloads/agent/archive/tar-header.ts";
import { readArchive } from "../../../../../src/workloads/agent/archive/tar-reader.ts";
import { describeTree, describeWithGnuTools, runIn, Scratch, toChunks } from "./support.ts";

const pack = (tree: Tree): Buffer => Buffer.concat([...new TreePacker(tree).pack()]);

async function extract(tree: Tree, archive: Buffer, keepsSetuid = true): Promise<TreeExtractor> {
  const extractor = new TreeExtractor(tree, { keepsSetuid });
  await extractor.extract(toChunks(archive));
  return extractor;
}

/** Builds an archive of entries without data. */
function build(...entries: readonly Partial<Entry>[]): Buffer {
  const { uid, gid } = { uid: process.getuid?.() ?? 0, gid: process.getgid?.() ?? 0 };
  const defaults = { path: "", target: "", size: 0, extents: [], xattrs: new Map(), mtimeNs: 0n };
  const headers = entries.map((entry) =>
    encodeHeader({ ...defaults, type: "file", mode: 0o755, uid, gid, ...entry }),
  );
  return Buffer.concat([...headers, Buffer.alloc(1024)]);
}

function assertSparse({ root }: Tree): void {
  assert.ok(statSync(`${root}/sparse`).blocks * 512 < 2 ** 20);
}

describeWithGnuTools("an archive of a tree", () => {
  for (const isNative of [true, false])
    it(`keeps all files and attributes ${isNative ? "with" : "without"} koffi`, async () => {
      using scratch = new Scratch();
      const adapt = (tree: Tree): Tree => (isNative ? tree : { ...tree, calls: undefined });
      const [source, copy] = [adapt(scratch.createSample()), adapt(scratch.createTree("copy"))];
      if (isNative) runIn(source, "mkfifo a/pipe; touch -d '1960-01-01 00:00:00' a/pipe a");
      const packer = new TreePacker(source);
      const { checksum } = await extract(copy, Buffer.concat([...packer.pack()]));
      assert.equal(describeTree(copy), describeTree(source));
      assertSparse(copy);
      assert.deepEqual([checksum, digestTree(copy)], [packer.checksum, digestTree(source)]);
      runIn(copy, "chmod 600 a/nothing");
      assert.notEqual(digestTree(copy), digestTree(source));
    });

  it("can be extracted by GNU tar", () => {
    using scratch = new Scratch();
    const [source, copy] = [scratch.createSample(), scratch.createTree("copy")];
    writeFileSync(`${scratch.path}/a.tar`, pack(source));
    runIn(copy, "tar xpf ../a.tar");
    // GNU tar creates some symbolic links last, which changes the time of their directory.
    assert.equal(describeTree(copy, ""), describeTree(source, ""));
    assertSparse(copy);
  });

  it("holds large IDs and extended attributes, and IDs as containers see them", async () => {
    const xattrs = new Map([["user.a=%", "\0\n\xff"]]);
    for await (const { entry } of readArchive(toChunks(build({ path: "f", uid: 2 ** 31, xattrs }))))
      assert.deepEqual([entry.uid, entry.xattrs], [2 ** 31, xattrs]);
    using scratch = new Scratch();
    const tree = scratch.createTree("remapped");
    const { uid, gid } = statSync(tree.root);
    const remapped = { ...tree, idOffset: { uid: uid - 7, gid: gid - 8 } };
    const archive = pack(remapped);
    for await (const { entry } of readArchive(toChunks(archive)))
      assert.deepEqual([entry.uid, entry.gid], [7, 8]);
    await extract(remapped, archive);
    assert.equal(statSync(tree.root).uid, uid);
  });

  it("marks an export as inconsistent if a file changes after it was read", async () => {
    using scratch = new Scratch();
    const source = scratch.createTree("source", "echo 1 > early; seq 200000 > late");
    for (const [at, change] of ["true", "echo 2 >> early"].entries()) {
      const chunks: Buffer[] = [];
      for (const chunk of new TreePacker(source).pack({ isMarked: true }))
        if (chunks.push(chunk) === 1) runIn(source, change);
      const extractor = new TreeExtractor(scratch.createTree(`copy${at}`), { keepsSetuid: true });
      await extractor.extract(Readable.from(chunks));
      assert.equal(extractor.isConsistent, change === "true");
    }
  });

  it("reports a file that changes while it is read, and omits removed ones", async () => {
    using scratch = new Scratch();
    const source = scratch.createTree("source", "seq 200000 > file; mkdir later; touch z");
    const packer = new TreePacker(source);
    const chunks: Buffer[] = [];
    for (const chunk of packer.pack())
      if (chunks.push(chunk) === 1) runIn(source, ": > file; rm -r later z");
    assert.deepEqual(packer.warnings.list(), ['"file" changed while it was read']);
    await extract(scratch.createTree("copy"), Buffer.concat(chunks));
  });
});

describeWithGnuTools("extraction", () => {
  it("reads every format of GNU tar [slow]", async () => {
    using scratch = new Scratch();
    const source = scratch.createSample();
    const expected = describeTree(source, "%Ts");
    const sparseVersions = ["0.0", "0.1", "1.0"].map((each) => `-H pax --sparse-version=${each}`);
    for (const [at, flags] of ["-H gnu -z", "-H oldgnu", ...sparseVersions].entries()) {
      const copy = scratch.createTree(`copy${at}`);
      await extract(copy, runIn(source, `tar -cS ${flags} .`));
      assert.equal(describeTree(copy, "%Ts"), expected, flags);
      assertSparse(copy);
    }
    for (const format of ["v7", "ustar"]) {
      const copy = scratch.createTree(format);
      await extract(copy, runIn(source, `tar -cH ${format} a/b/file large a/b/file a/nothing`));
      assert.equal(runIn(copy, "cat a/b/file; tail -1 large").toString(), "text\n100000\n");
    }
  });

  it("writes nothing outside the tree", async () => {
    using scratch = new Scratch();
    const outside = scratch.createTree("outside", "echo secret > file");
    const before = describeTree(outside);
    const link = { path: "l", type: "symlink", target: outside.root } as const;
    const cases: readonly (readonly [RegExp, ...Partial<Entry>[]])[] = [
      [/outside the volume/, { path: "../outside/new" }],
      [/outside the volume/, { path: "a/../../outside/new" }],
      [/outside the volume/, { path: `${outside.root}/new` }],
      [/outside the volume/, { path: "h", type: "link", target: "../outside/file" }],
      [/not a directory/, link, { path: "l/new" }],
      [/not a directory/, link, { path: "l", type: "directory", mode: 0o700 }],
      [/not in it/, link, { path: "h", type: "link", target: "l/file" }],
      [/replace a directory/, { path: "l", type: "directory" }, link],
      [/replace a directory/, { ...link, path: "." }],
      [/is a device/, { path: "null", type: "device" }],
      [/reserved/, { path: ".kvorum-import-1/ready/file" }],
    ];
    for (const [at, [message, ...entries]] of cases.entries())
      await assert.rejects(extract(scratch.createTree(`t${at}`), build(...entries)), message);
    // A file replaces a link instead of writing through it.
    const toFile = { ...link, target: `${outside.root}/file` };
    await extract(scratch.createTree("replaced"), build(toFile, { path: "l" }));
    assert.equal(describeTree(outside), before);
  });

  it("drops setuid and setgid from files unless told to keep them", async () => {
    using scratch = new Scratch();
    const tree = scratch.createTree("tree");
    const archive = build(
      { path: "f", mode: 0o6755 },
      { path: "d", type: "directory", mode: 0o2770 },
    );
    const { warnings } = await extract(tree, archive, false);
    assert.equal(runIn(tree, "stat -c %a f d").toString(), "755\n2770\n");
    assert.match(warnings.list().join(), /"f" lost its setuid/);
  });

  it("rejects truncated and damaged archives", async () => {
    using scratch = new Scratch();
    const whole = pack(scratch.createTree("source", "seq 1000 > a; seq 1000 > b"));
    const compressed = gzipSync(whole);
    const inputs = [
      ...[0, 100, 512, 2048, 3000, whole.length - 1024].map((end) => whole.subarray(0, end)),
      compressed.subarray(0, -4),
      Buffer.from(compressed).fill(0, compressed.length - 8, compressed.length - 4),
      Buffer.from(whole).fill(1, 0, 1),
      Buffer.concat([whole, whole]),
    ];
    for (const [at, input] of inputs.entries())
      await assert.rejects(extract(scratch.createTree(`t${at}`), input), /invalid archive/);
  });

  it("rejects a preallocated file whose end was never written [slow]", async () => {
    using scratch = new Scratch();
    const whole = pack(scratch.createTree("source", "seq 1000 > a; seq 800000 > b"));
    const inputs = [0, 4096].map((end) => Buffer.from(whole).fill(0, end));
    for (const [at, input] of [...inputs, Buffer.alloc(100_000)].entries())
      await assert.rejects(extract(scratch.createTree(`t${at}`), input), /unfinished copy/);
  });

  it("rejects an export with a zeroed tail of any length", async () => {
    using scratch = new Scratch();
    const source = scratch.createTree("source", "seq 300 > a; seq 300 > b");
    const whole = Buffer.concat([...new TreePacker(source).pack({ isMarked: true })]);
    // The last 1,536 bytes are the root's second header and tar's end marker.
    for (let end = 256; end <= whole.length - 1536; end += 256) {
      const input = Buffer.from(whole).fill(0, end);
      await assert.rejects(extract(scratch.createTree(`t${end}`), input), /invalid archive/);
    }
  });

  it("extracts the same tree from an export as GNU tar does, without warnings", async () => {
    using scratch = new Scratch();
    const source = scratch.createSample();
    const whole = Buffer.concat([...new TreePacker(source).pack({ isMarked: true })]);
    writeFileSync(`${scratch.path}/export.tar`, whole);
    const [ours, theirs] = [scratch.createTree("ours"), scratch.createTree("theirs")];
    assert.deepEqual((await extract(ours, whole)).warnings.list(), []);
    assert.equal(runIn(theirs, "tar -xpf ../export.tar 2>&1").toString(), "");
    for (const tree of [ours, theirs]) assert.equal(describeTree(tree), describeTree(source));
  });

  it("warns if GNU tar's archive has more zeros than its default padding", async () => {
    using scratch = new Scratch();
    const source = scratch.createTree("source", "seq 300 > a; seq 3000 > b");
    const whole = runIn(source, "tar -cf - a b");
    assert.deepEqual((await extract(scratch.createTree("whole"), whole)).warnings.list(), []);
    const { warnings } = await extract(scratch.createTree("part"), whole.fill(0, 1024));
    assert.match(warnings.list().join(), /"a" is followed by \d+ zero bytes/);
  });

  it("accepts the padding of large records [slow]", async () => {
    using scratch = new Scratch();
    const source = scratch.createTree("source", "seq 30000 > a");
    for (const blocks of [126, 301, 8192]) {
      const tree = scratch.createTree(`t${blocks}`);
      await extract(tree, runIn(source, `tar -b ${blocks} -cf - .`));
      assert.equal(describeTree(tree, ""), describeTree(source, ""));
    }
  });

  it("refuses data that does not fit on the disk", () => {
    assert.throws(() => checkFreeSpace("/", 2 ** 52), { code: "disk" });
  });
});

describeWithGnuTools("replacing a tree's contents", () => {
  const stage = (tree: Tree, archive: Buffer): Promise<void> =>
    stageContents(tree, "1", async (staged) => void (await extract(staged, archive)));
  const OLD = "mkdir a; echo old > a/old; echo old > large";

  it("keeps the current files until the commit [slow]", async () => {
    using scratch = new Scratch();
    const [source, tree] = [scratch.createSample(), scratch.createTree("tree", OLD)];
    const before = describeTree(tree, "");
    await assert.rejects(stage(tree, pack(source).subarray(0, 100_000)), /truncated/);
    assert.equal(describeTree(tree, ""), before);
    await stage(tree, pack(source));
    discardStagedContents(tree);
    assert.equal(describeTree(tree, ""), before);
    await stage(tree, pack(source));
    for (let attempt = 0; attempt < 2; attempt++) commitStagedContents(tree, "1");
    assert.equal(describeTree(tree), describeTree(source));
  });

  it("finishes a commit that was interrupted after any rename [slow]", async () => {
    using scratch = new Scratch();
    const source = scratch.createTree("source", "mkdir a; echo new > a/new; echo new > b");
    const staging = ".kvorum-import-1";
    const renames = [
      ["a", `${staging}/old/a`],
      ["large", `${staging}/old/large`],
      [`${staging}/new`, `${staging}/ready`],
      [`${staging}/ready/a`, "a"],
      [`${staging}/ready/b`, "b"],
    ];
    for (let done = 1; done <= renames.length; done++) {
      const tree = scratch.createTree(`t${done}`, OLD);
      await stage(tree, pack(source));
      for (const [from, to] of renames.slice(0, done))
        renameSync(`${tree.root}/${from}`, `${tree.root}/${to}`);
      if (done % 2 === 0) commitStagedContents(tree, "1");
      else discardStagedContents(tree);
      assert.equal(describeTree(tree, ""), describeTree(source, ""));
    }
  });

  it("never commits contents whose extraction was interrupted", () => {
    using scratch = new Scratch();
    const tree = scratch.createTree("tree", OLD);
    mkdirSync(`${tree.root}/.kvorum-import-1/partial`, { recursive: true });
    assert.throws(() => commitStagedContents(tree, "1"), /incomplete/);
    discardStagedContents(tree);
    assert.deepEqual(readdirSync(tree.root), ["a", "large"]);
  });
});
