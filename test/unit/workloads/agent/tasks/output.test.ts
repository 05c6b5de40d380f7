import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { appendFileSync, closeSync, mkdirSync, openSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, beforeEach, describe, it } from "node:test";
import { FALLOC_FL_COLLAPSE_RANGE } from "../../../../../src/lib/platform/linux.ts";
import { LocalLogFileAccessor } from "../../../../../src/lib/platform/logging/log-files.ts";
import { loadSystemCalls } from "../../../../../src/lib/platform/system-calls.ts";
import { realClock } from "../../../../../src/lib/platform/time/clock.ts";
import { ProcessLogManager } from "../../../../../src/workloads/agent/tasks/process/output.ts";
import {
  type LogFileChunk,
  RotatingStreamLog,
} from "../../../../../src/workloads/agent/tasks/process/rotating-log.ts";
import { ImmediateJobSupervisor } from "../../../../support/job-failures.ts";
import { ManualClock } from "../../../../support/manual-clock.ts";
import { cannotRun } from "../../../../support/missing.ts";
import { createTempDirectory, removeDirectory } from "../../../../support/processes.ts";
import { until } from "../../../../support/until.ts";

const MB = 1024 * 1024;
const LINE_END = 10;

describe("process log files", () => {
  const directory = createTempDirectory("output");
  after(() => removeDirectory(directory));
  /**
   * The complete expected output, as numbered lines. An offset in the log equals the same offset in
   * this buffer.
   */
  const all = spawnSync("seq", ["4000000"], { maxBuffer: 64 * MB }).stdout;
  let path = "";
  let count = 0;
  let canCollapse = false;
  beforeEach(async () => {
    path = join(directory, `${++count}`);
    writeFileSync(path, Buffer.alloc(MB));
    const file = openSync(path, "r+");
    canCollapse =
      (await (await loadSystemCalls())?.fallocate(file, FALLOC_FL_COLLAPSE_RANGE, 0, MB / 2)) === 0;
    closeSync(file);
    writeFileSync(path, "");
  });

  const assertMatchesOutput = ({ from, bytes }: LogFileChunk): void => {
    assert(
      bytes.equals(all.subarray(from, from + bytes.length)),
      `${bytes.length} bytes from ${from} on`,
    );
    assert(from === 0 || all[from - 1] === LINE_END, "starts at a line boundary");
  };

  it("loses no output from a program that writes continuously [slow]", async (t) => {
    if (!canCollapse)
      return cannotRun(t, "a file system with FALLOC_FL_COLLAPSE_RANGE, and the package koffi");
    const file = new RotatingStreamLog(
      { clock: new ManualClock(), files: new LocalLogFileAccessor() },
      path,
    );
    const output = openSync(path, "a");
    writeFileSync(`${path}.all`, all);
    const program = spawn("dd", [`if=${path}.all`, "bs=100"], {
      stdio: ["ignore", output, "ignore"],
    });
    closeSync(output);
    const begins = new Set<number>();
    for (let isOver = false; !isOver; ) {
      isOver = program.exitCode !== null;
      await file.recordTimestamp();
      const written = await file.read();
      assertMatchesOutput(written);
      begins.add(written.from);
    }
    assert(begins.size > 3, `cut ${begins.size} times`);
    const { from, bytes } = await file.read();
    assert.equal(from + bytes.length, all.length);
    assert(bytes.length >= 4 * MB && statSync(`${path}.1`).size <= 4 * MB);
  });

  it("reports failed upkeep as a job, and resumes it when the fault ends", async (t) => {
    const jobs = new ImmediateJobSupervisor();
    const files = new LocalLogFileAccessor();
    const append = t.mock.method(files, "append", () => Promise.reject(new Error("no space")));
    writeFileSync(join(directory, "output"), "one\n");
    const output = new ProcessLogManager({ clock: realClock, files, directory });
    const stop = new AbortController();
    const ended = output.maintain(jobs.add({ name: "upkeep" }), () => undefined, stop.signal);
    t.after(() => {
      stop.abort();
      return ended;
    });
    assert.equal(await jobs.waitForError("upkeep"), "no space");
    append.mock.restore();
    appendFileSync(join(directory, "output"), "two\n");
    await until("the job recovers", async () => jobs.listOverdue().length === 0);
    assert(statSync(join(directory, "output.times")).size > 0);
  });

  for (const way of ["the file is collapsed", "the file is truncated"]) {
    it(`preserves offsets and timestamps across a rotation in which ${way}`, async (t) => {
      let written = 0;
      const write = (bytes: number): void => {
        appendFileSync(path, all.subarray(written, written + bytes));
        written += bytes;
      };
      if (way === "the file is collapsed" && !canCollapse)
        return cannotRun(t, "a file system with FALLOC_FL_COLLAPSE_RANGE");
      // The program writes while the file is copied.
      const fallocate = async (): Promise<number> => {
        write(100_001);
        return -1;
      };
      const files =
        way === "the file is truncated"
          ? new LocalLogFileAccessor(async () => ({ fallocate }))
          : new LocalLogFileAccessor();
      const clock = new ManualClock();
      const file = new RotatingStreamLog({ clock, files }, path);
      const times: { readonly from: number; readonly at: number }[] = [];
      const writeAt = async (at: number, bytes: number): Promise<void> => {
        clock.advanceTo(at);
        times.push({ from: written, at });
        write(bytes);
        await file.recordTimestamp();
      };

      await writeAt(1, 3 * MB + 5);
      const offset = all.lastIndexOf(LINE_END, written - 1) + 1;
      // This write triggers a rotation. The new file then grows beyond the previously observed
      // size.
      await writeAt(2, 2 * MB);
      await writeAt(3, 3 * MB + 500_000);
      const next = await file.read(offset);
      assertMatchesOutput(next);
      assert.deepEqual([next.from, next.from + next.bytes.length], [offset, written]);

      await writeAt(4, MB); // This write triggers a second rotation.
      await writeAt(5, 10);
      const retained = await file.read();
      assertMatchesOutput(retained);
      assert.equal(retained.from + retained.bytes.length, written);
      assert(
        retained.from > 0 && retained.bytes.length >= 4 * MB,
        `${retained.bytes.length} bytes from ${retained.from} on`,
      );
      const timestampAt = (
        notes: readonly { readonly from: number; readonly at: number }[],
        at: number,
      ): number | undefined => notes.findLast(({ from }) => from <= at)?.at;
      for (let at = retained.from; at < written; at += 9_999)
        assert.equal(
          timestampAt(retained.notes, at),
          timestampAt(times, at),
          `timestamp at offset ${at}`,
        );

      // A reader that fell behind resumes at the first retained line.
      const late = await file.read(offset);
      assert.equal(late.from, retained.from);
    });
  }

  it("reads only the end of a file that has far outgrown its limit", async () => {
    writeFileSync(path, all);
    const files = new LocalLogFileAccessor();
    const chunk = await new RotatingStreamLog({ clock: realClock, files }, path).read();
    assertMatchesOutput(chunk);
    assert.equal(chunk.from + chunk.bytes.length, all.length);
    assert(chunk.bytes.length <= 16 * MB);
  });

  it("returns a long tail in small batches", async () => {
    const numbers = Array.from({ length: 10_000 }, (_, at) => String(at));
    writeFileSync(join(directory, "output"), numbers.join("\n"));
    const output = new ProcessLogManager({
      clock: realClock,
      files: new LocalLogFileAccessor(),
      directory,
    });
    const options = {
      stdout: true,
      stderr: true,
      tail: 2_500,
      sinceMs: 0,
      untilMs: 0,
      follow: false,
    };
    const { signal } = new AbortController();
    const lines: string[] = [];
    for await (const batch of output.lines(options, { isOver: async () => true, signal })) {
      assert(batch.length <= 1_000);
      lines.push(...batch.map(({ text }) => text.toString()));
    }
    assert.deepEqual(lines, numbers.slice(-2_500));
  });

  it("reads log files written by an earlier release", async () => {
    writeFileSync(`${path}.1`, "one\ntw");
    writeFileSync(`${path}.1.times`, "0 10\n4 20\n");
    writeFileSync(path, "o\nthree\n");
    writeFileSync(`${path}.times`, "0 20\n2 30\n");
    const file = new RotatingStreamLog(
      { clock: new ManualClock(), files: new LocalLogFileAccessor() },
      path,
    );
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
    const own = join(directory, "clock");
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
    const output = new ProcessLogManager({
      clock: new ManualClock(),
      files: new LocalLogFileAccessor(),
      directory: own,
    });
    const options = { stdout: true, stderr: true, tail: -1, sinceMs: 0, untilMs: 0, follow: false };
    const lines: string[] = [];
    for await (const some of output.lines(options, {
      isOver: async () => true,
      signal: new AbortController().signal,
    }))
      lines.push(...some.map(({ text }) => text.toString()));
    assert.deepEqual(lines, ["one", "two", "first", "second"]);
  });
});
