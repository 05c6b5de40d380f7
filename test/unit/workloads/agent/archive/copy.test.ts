import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { it } from "node:test";
import { createPathPacker, unpackPath } from "../../../../../src/workloads/agent/archive/index.ts";
import { describeTree, describeWithGnuTools, runIn, Scratch, toChunks } from "./support.ts";

function unpackInto(directory: string, archive: Uint8Array): Promise<unknown> {
  return unpackPath(toChunks(archive), {
    name: ".",
    destination: directory,
    workDirectory: directory,
  });
}

describeWithGnuTools("copying a path", () => {
  it("keeps modes, times and links under a new name", async () => {
    using scratch = new Scratch();
    const script = "mkdir ro; echo x > ro/f; ln ro/f hard; ln -s /etc/passwd link; chmod 555 ro";
    const source = scratch.createTree("source", script);
    const archive = Buffer.concat([...createPathPacker(source.root, "é").pack()]);
    await unpackInto(scratch.path, archive);
    assert.equal(describeTree({ ...source, root: join(scratch.path, "é") }), describeTree(source));
  });

  it("writes nothing through a link in the archive or in the destination", async () => {
    using scratch = new Scratch();
    const outside = scratch.createTree("outside", "echo safe > f").root;
    const links = `ln -s ${outside} dir; ln -s ${outside}/f f`;
    const source = scratch.createTree("source", `${links}; mkdir real; echo new > real/f`);
    const pack = (members: string): Buffer => runIn(source, `tar -cPf - ${members}`);
    const { root } = scratch.createTree("destination", links);
    await assert.rejects(unpackInto(root, pack("dir dir/f")), /is a link or file/);
    await assert.rejects(unpackInto(root, pack("../outside/f")), /is outside/);
    await assert.rejects(
      unpackInto(root, pack("--transform s/real/dir/ real")),
      /Cannot overwrite/,
    );
    await unpackInto(root, pack("-C real f"));
    assert.equal(readFileSync(join(root, "f"), "utf8"), "new\n");
    assert.equal(readFileSync(join(outside, "f"), "utf8"), "safe\n");
    assert.deepEqual(readdirSync(root).sort(), ["dir", "f"]);
  });
});
