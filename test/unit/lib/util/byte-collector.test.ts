import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { FrameReader } from "../../../../src/cluster/rpc/frame-reader.ts";
import { encodePartChunks } from "../../../../src/cluster/rpc/frames.ts";
import { MAX_PARTIAL_MESSAGES } from "../../../../src/cluster/rpc/limits.ts";
import { ByteCollector, collectBytes } from "../../../../src/lib/util/byte-collector.ts";
import { listProjectFiles, readProjectFile } from "../../../architecture/files.ts";
import { liveBytes, MIB } from "../../../support/memory.ts";

describe("ByteCollector", () => {
  const chunkings: Record<string, readonly [count: number, create: (byte: number) => Uint8Array]> =
    {
      "one-byte chunks": [200_000, (byte) => Buffer.of(byte)],
      "small views of large buffers": [1_000, (byte) => Buffer.alloc(65_536, byte).subarray(0, 1)],
    };
  for (const [name, [count, create]] of Object.entries(chunkings)) {
    it(`uses memory in proportion to the bytes of ${name} [slow]`, () => {
      const before = liveBytes();
      const collector = new ByteCollector();
      for (let index = 0; index < count; index++) collector.add(create(index % 251));
      assert.ok(liveBytes() - before < 2 * MIB);
      assert.deepEqual(
        collector.take(),
        Buffer.from(Array.from({ length: count }, (_, index) => index % 251)),
      );
      assert.equal(collector.take().length, 0);
    });
  }

  it("stops reading a stream at the limit", async () => {
    async function* bytes(count: number): AsyncGenerator<Uint8Array> {
      for (let index = 0; index < count; index++) yield Buffer.from("x");
    }
    const tooLarge = (): Error => new Error("too large");
    assert.equal(String(await collectBytes(bytes(3), 3, tooLarge)), "xxx");
    await assert.rejects(collectBytes(bytes(Number.POSITIVE_INFINITY), 3, tooLarge), /too large/);
  });

  it("FrameReader limits the number of incomplete RPC messages", () => {
    const reader = new FrameReader(1024, () => assert.fail("no message is complete"));
    const begin = (id: number): void =>
      reader.push(Buffer.concat(encodePartChunks({ id, last: false, bytes: Buffer.alloc(0) })));
    for (let id = 0; id < MAX_PARTIAL_MESSAGES; id++) begin(id);
    assert.throws(() => begin(MAX_PARTIAL_MESSAGES), { code: "too-large" });
  });

  it("is used by every agent module that buffers a body from the network", () => {
    const agentFiles = listProjectFiles().filter((path) =>
      /^src\/(?!cli\/|ui\/).*\.ts$/.test(path),
    );
    const readsNetwork = (source: string): boolean =>
      /from "node:(https?|http2|net|tls)"/.test(source);
    const collectsByHand = (source: string): boolean =>
      /\.push\(chunk\b/.test(source) && source.includes("Buffer.concat(");
    assert.ok(agentFiles.some((path) => readsNetwork(readProjectFile(path))));
    assert.deepEqual(
      agentFiles.filter(
        (path) => readsNetwork(readProjectFile(path)) && collectsByHand(readProjectFile(path)),
      ),
      [],
    );
  });
});
