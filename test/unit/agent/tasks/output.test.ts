import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { appendFileSync, closeSync, mkdirSync, openSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, beforeEach, describe, it } from "node:test";
import { Output } from "../../../../src/agent/tasks/process/output.ts";
import { StreamFile, type Written } from "../../../../src/agent/tasks/process/stream-file.ts";
import { RealGrowingFiles } from "../../../../src/lib/platform/growing-files.ts";
import { FALLOC_FL_COLLAPSE_RANGE } from "../../../../src/lib/platform/linux.ts";
import { systemCalls } from "../../../../src/lib/platform/system-calls.ts";
import { HandClock } from "../../../support/hand-clock.ts";
import { cannotRun } from "../../../support/missing.ts";
import { removeFolder, scratchFolder } from "../../../support/processes.ts";

const MB = 1024 * 1024;
const LINE_END = 10;

describe("the file that a process writes to", () => {
  const folder = scratchFolder("output");
  after(() => removeFolder(folder));
  /** All that is ever written: numbered lines. So a place in the output is one in here. */
  const all = spawnSync("seq", ["4000000"], { maxBuffer: 64 * MB }).stdout;
  let path = "";
  let count = 0;
  let canCollapse = false;
  beforeEach(async () => {
    path = join(folder, `${++count}`);
    writeFileSync(path, Buffer.alloc(MB));
    const file = openSync(path, "r+");
    canCollapse = (await (await systemCalls())?.fallocate(file, FALLOC_FL_COLLAPSE_RANGE, 0, MB / 2)) === 0;
    closeSync(file);
    writeFileSync(path, "");
  });

  const isKept = ({ from, bytes }: Written): void => {
    assert(bytes.equals(all.subarray(from, from + bytes.length)), `${bytes.length} bytes from ${from} on`);
    assert(from === 0 || all[from - 1] === LINE_END, "it begins with a whole line");
  };

  it("loses nothing of a program that writes without a pause", async (t) => {
    if (!canCollapse) return cannotRun(t, "a file system that takes away the beginning of a file, and the package koffi");
    const file = new StreamFile({ clock: new HandClock(), files: new RealGrowingFiles() }, path);
    const output = openSync(path, "a");
    writeFileSync(`${path}.all`, all);
    const program = spawn("dd", [`if=${path}.all`, "bs=100"], { stdio: ["ignore", output, "ignore"] });
    closeSync(output);
    const begins = new Set<number>();
    for (let isOver = false; !isOver; ) {
      isOver = program.exitCode !== null;
      await file.note();
      const written = await file.read();
      isKept(written);
      begins.add(written.from);
    }
    assert(begins.size > 3, `cut ${begins.size} times`);
    const { from, bytes } = await file.read();
    assert.equal(from + bytes.length, all.length);
    assert(bytes.length >= 4 * MB && statSync(`${path}.1`).size <= 4 * MB);
  });

  for (const way of ["its beginning is taken away", "it has to be emptied"]) {
    it(`is read on from the same place, with the right times, when ${way}`, async (t) => {
      let written = 0;
      const write = (bytes: number): void => {
        appendFileSync(path, all.subarray(written, written + bytes));
        written += bytes;
      };
      if (way === "its beginning is taken away" && !canCollapse) return cannotRun(t, "a file system that takes away the beginning of a file");
      // The program writes while the file is copied.
      const fallocate = async (): Promise<number> => {
        write(100_001);
        return -1;
      };
      const files = way === "it has to be emptied" ? new RealGrowingFiles(async () => ({ fallocate })) : new RealGrowingFiles();
      const clock = new HandClock();
      const file = new StreamFile({ clock, files }, path);
      const times: { readonly from: number; readonly at: number }[] = [];
      const writeAt = async (at: number, bytes: number): Promise<void> => {
        clock.turn(at);
        times.push({ from: written, at });
        write(bytes);
        await file.note();
      };

      await writeAt(1, 3 * MB + 5);
      const place = all.lastIndexOf(LINE_END, written - 1) + 1;
      await writeAt(2, 2 * MB); // cut, and soon longer than at the last look
      await writeAt(3, 3 * MB + 500_000);
      const next = await file.read(place);
      isKept(next);
      assert.deepEqual([next.from, next.from + next.bytes.length], [place, written]);

      await writeAt(4, MB); // cut again
      await writeAt(5, 10);
      const kept = await file.read();
      isKept(kept);
      assert.equal(kept.from + kept.bytes.length, written);
      assert(kept.from > 0 && kept.bytes.length >= 4 * MB, `${kept.bytes.length} bytes from ${kept.from} on`);
      const timeOf = (notes: readonly { readonly from: number; readonly at: number }[], at: number): number | undefined =>
        notes.findLast(({ from }) => from <= at)?.at;
      for (let at = kept.from; at < written; at += 9_999) assert.equal(timeOf(kept.notes, at), timeOf(times, at), `time of what is at ${at}`);

      const late = await file.read(place); // who comes too late goes on with what is kept
      assert.equal(late.from, kept.from);
    });
  }

  it("is read as an earlier release has left it", async () => {
    writeFileSync(`${path}.1`, "one\ntw");
    writeFileSync(`${path}.1.times`, "0 10\n4 20\n");
    writeFileSync(path, "o\nthree\n");
    writeFileSync(`${path}.times`, "0 20\n2 30\n");
    const file = new StreamFile({ clock: new HandClock(), files: new RealGrowingFiles() }, path);
    const { from, bytes, notes } = await file.read();
    assert.equal(bytes.toString(), "one\ntwo\nthree\n");
    assert.deepEqual(
      notes.map((note) => [note.from - from, note.at]),
      [
        [0, 10],
        [4, 20],
        [6, 20],
        [8, 30],
      ],
    );
  });

  it("keeps the order of each stream when the clock was set back", async () => {
    const own = join(folder, "clock");
    mkdirSync(own);
    const written = [
      ["output", "one", 100],
      ["errors", "first", 110],
      ["output", "two", 50],
      ["errors", "second", 60],
    ] as const;
    const times = { output: "", errors: "" };
    const texts = { output: "", errors: "" };
    for (const [file, text, at] of written) {
      times[file] += `${texts[file].length} ${at}\n`;
      texts[file] += `${text}\n`;
    }
    for (const file of ["output", "errors"] as const) {
      writeFileSync(join(own, file), texts[file]);
      writeFileSync(join(own, `${file}.times`), times[file]);
    }
    const output = new Output({ clock: new HandClock(), files: new RealGrowingFiles(), folder: own });
    const wish = { stdout: true, stderr: true, tail: -1, sinceMs: 0, untilMs: 0, follow: false };
    const lines: string[] = [];
    for await (const some of output.lines(wish, { isOver: async () => true, signal: new AbortController().signal }))
      lines.push(...some.map(({ text }) => text.toString()));
    assert.deepEqual(lines, ["one", "two", "first", "second"]);
  });
});
