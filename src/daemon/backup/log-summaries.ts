import type { Clock } from "../../lib/platform/index.ts";
import { type FrameRange, scanFrames } from "./frames.ts";
import { type BackupObject, ignoreDiskError, readObject } from "./objects.ts";

export interface LogSummary {
  /** The ranges of the intact frames, with adjacent ones joined. */
  readonly ranges: readonly FrameRange[];
  readonly endsWithDamage: boolean;
  readonly frameCount: number;
  readonly sizeBytes: number;
}

export interface CachedLogSummary extends LogSummary {
  /** The monotonic time at which the object was read. */
  readonly readAt: number;
}

export function summarizeLog(content: Buffer): LogSummary {
  const { frames, endsWithDamage } = scanFrames(content);
  const ranges: { after: number; last: number }[] = [];
  for (const { after, last } of frames) {
    const previous = ranges.at(-1);
    if (previous?.last === after) previous.last = last;
    else ranges.push({ after, last });
  }
  return { ranges, endsWithDamage, frameCount: frames.length, sizeBytes: content.length };
}

/** Caches the summaries of log objects. It has at most one entry for each listed object. */
export class LogSummaryCache {
  readonly #clock: Clock;
  readonly #summaries = new Map<string, CachedLogSummary>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  has({ name }: BackupObject): boolean {
    return this.#summaries.has(name);
  }

  /** Returns an object's summary. Reads the object unless it was read within `maxAgeMs`. */
  async get(
    { destination, name }: BackupObject,
    maxAgeMs: number = Number.POSITIVE_INFINITY,
  ): Promise<CachedLogSummary> {
    const cached = this.#summaries.get(name);
    if (cached !== undefined && this.#clock.now() - cached.readAt < maxAgeMs) return cached;
    const content = await readObject(destination, name).catch(ignoreDiskError);
    const summary = { ...summarizeLog(content ?? Buffer.alloc(0)), readAt: this.#clock.now() };
    if (content !== undefined) this.#summaries.set(name, summary);
    return summary;
  }

  /** Evicts the summaries of all other objects. */
  retain(logs: readonly BackupObject[]): void {
    const listed = new Set(logs.map(({ name }) => name));
    for (const name of this.#summaries.keys()) if (!listed.has(name)) this.#summaries.delete(name);
  }
}
