import type { Clock, GrowingFiles } from "../../../lib/platform/index.ts";
import { SerialQueue } from "../../../lib/util/serial-queue.ts";
import { OUTPUT_MAX_BYTES, OUTPUT_MAX_NOTES } from "../limits.ts";

/** From a place on, bytes came at this time. */
export interface Note {
  readonly from: number;
  readonly at: number;
}

export interface Written {
  /** Place of the first byte. */
  readonly from: number;
  readonly bytes: Buffer;
  readonly notes: readonly Note[];
}

/**
 * What a process writes to one of its streams: the file that it writes to, the file before that one, and beside each when which part of it came.
 *
 * Places are counted from where the present file began when this object was made. So they stay the same when the beginning of the file is moved to the older one.
 */
export class StreamFile {
  readonly #clock: Clock;
  readonly #files: GrowingFiles;
  readonly #path: string;
  /** Nobody reads while the files are moved. Each reader waits for one read at most. */
  readonly #turns = new SerialQueue(Number.POSITIVE_INFINITY);
  /** Place of the present file's beginning. */
  #begin = 0;
  /** How much of the present file has a time, and how many times there are; `undefined`: what an earlier life of this agent has noted. */
  #noted: { readonly size: number; readonly notes: number } | undefined;

  constructor({ clock, files }: { readonly clock: Clock; readonly files: GrowingFiles }, path: string) {
    this.#clock = clock;
    this.#files = files;
    this.#path = path;
  }

  /** Notes the time of what is new, and keeps the files within bounds. */
  note(): Promise<void> {
    return this.#turns.run(async () => {
      this.#noted ??= await this.#found();
      const { size: before, notes } = this.#noted;
      const size = await this.#files.size(this.#path);
      // What was written while nobody looked may be too long all the same.
      if (size === before && size <= OUTPUT_MAX_BYTES) return;
      const from = size < before ? 0 : before; // a program can empty its file: `> /dev/stdout` in a shell does
      await this.#files.append(timesOf(this.#path), `${from} ${this.#clock.wall()}\n`);
      this.#noted = size <= OUTPUT_MAX_BYTES && notes < OUTPUT_MAX_NOTES ? { size, notes: notes + 1 } : await this.#move(size);
    });
  }

  /** What is kept from a place on; without one all of it. Where that is gone, it begins with the first line that is kept. */
  read(place = Number.NEGATIVE_INFINITY): Promise<Written> {
    return this.#turns.run(async () => {
      const older = olderOf(this.#path);
      const present = await this.#part(this.#path, this.#begin, place);
      if (place >= this.#begin) return present;
      const before = await this.#part(older, this.#begin - (await this.#files.size(older)), place);
      return { from: before.from, bytes: Buffer.concat([before.bytes, present.bytes]), notes: before.notes.concat(present.notes) };
    });
  }

  async #found(): Promise<{ readonly size: number; readonly notes: number }> {
    const notes = await this.#notes(this.#path);
    return { size: notes.length === 0 ? 0 : await this.#files.size(this.#path), notes: notes.length };
  }

  async #move(size: number): Promise<{ readonly size: number; readonly notes: number }> {
    const notes = await this.#notes(this.#path);
    const { from, to } = await this.#files.moveBeginning(this.#path, olderOf(this.#path), OUTPUT_MAX_BYTES);
    const rest = notesOf(notes, to, Number.POSITIVE_INFINITY);
    await this.#files.replace(timesOf(olderOf(this.#path)), textOf(notesOf(notes, from, to)));
    await this.#files.replace(timesOf(this.#path), textOf(rest));
    this.#begin += to;
    return { size: Math.max(0, size - to), notes: rest.length };
  }

  /** Of a file that begins at the place `begin`: what stands there from `place` on. */
  async #part(path: string, begin: number, place: number): Promise<Written> {
    const from = Math.max(0, place - begin);
    const start = from > (await this.#files.size(path)) ? 0 : from; // the program has emptied it
    const bytes = await this.#files.read(path, start);
    const notes = (await this.#notes(path)).map(({ from: offset, at }) => ({ from: begin + offset, at }));
    return { from: begin + start, bytes, notes };
  }

  async #notes(path: string): Promise<readonly Note[]> {
    const lines = (await this.#files.read(timesOf(path), 0)).toString("latin1").split("\n").slice(0, -1);
    return lines.map((line) => line.split(" ")).map(([from, at]) => ({ from: Number(from), at: Number(at) }));
  }
}

/** Those that concern a part of a file, counted from where it begins. */
function notesOf(notes: readonly Note[], begin: number, end: number): readonly Note[] {
  return notes.filter(({ from }, at) => from < end && (notes[at + 1]?.from ?? end) > begin).map(({ from, at }) => ({ from: Math.max(0, from - begin), at }));
}

function textOf(notes: readonly Note[]): string {
  return notes.map(({ from, at }) => `${from} ${at}\n`).join("");
}

function timesOf(path: string): string {
  return `${path}.times`;
}

function olderOf(path: string): string {
  return `${path}.1`;
}
