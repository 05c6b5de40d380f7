import assert from "node:assert/strict";
import { Readable } from "node:stream";
import { describe, it } from "node:test";
import { parseArrayInBatches } from "../../../../src/api/client/split-array.ts";
import { indentJson, writeJson } from "../../../../src/lib/util/json.ts";

const TEXT = JSON.stringify([{ a: [1, 2], b: 'é,"]\\' }, "x,y", [], { c: "\\" }, 5]);

async function parse(text: string, chunkBytes: number): Promise<readonly string[]> {
  const bytes = Buffer.from(text);
  const chunks: Buffer[] = [];
  for (let at = 0; at < bytes.length; at += chunkBytes)
    chunks.push(bytes.subarray(at, at + chunkBytes));
  const batches: string[] = [];
  for await (const batch of parseArrayInBatches(Readable.from(chunks)))
    batches.push(writeJson(batch).slice(1, -1));
  return batches;
}

describe("parseArrayInBatches", () => {
  it("yields the same elements wherever the chunks end", async () => {
    for (const text of [TEXT, indentJson(TEXT)])
      for (let size = 1; size <= text.length; size++)
        assert.equal(`[${(await parse(text, size)).join(",")}]`, TEXT);
  });

  it("yields each element without waiting for the rest", async () => {
    assert.equal((await parse(TEXT, 1)).length, 5);
  });

  it("throws if the text ends early", async () => {
    for (let length = 1; length < TEXT.length; length++)
      await assert.rejects(parse(TEXT.slice(0, length), 7));
  });
});
