import type { Template } from "../../lib/template/syntax.ts";
import { Backoff } from "../../lib/util/async/backoff.ts";
import type { TemplateSpec } from "./options.ts";
import type { RenderedFile } from "./publish.ts";

const MIN_RETRY_MS = 1_000;
const MAX_RETRY_MS = 30_000;
export const NEVER = Number.POSITIVE_INFINITY;

export function createRetryBackoff(): Backoff {
  return new Backoff(MIN_RETRY_MS, MAX_RETRY_MS);
}

/** Files that change together, and the time at which their next version is due. */
export class FileGroup {
  readonly templates: ReadonlyMap<TemplateSpec, Template>;
  readonly #backoff = createRetryBackoff();
  /** The last rendering, unless it had an obstacle. */
  #files: readonly RenderedFile[] | undefined;
  #dueAt = NEVER;
  /** The time beyond which further changes no longer postpone `#dueAt`. At first, none does. */
  #deadline = 0;
  #wasWritten = false;
  #isCurrent = false;

  constructor(templates: ReadonlyMap<TemplateSpec, Template>) {
    this.templates = templates;
  }

  get dueAt(): number {
    return this.#dueAt;
  }

  /** Whether any version has been written. */
  get wasWritten(): boolean {
    return this.#wasWritten;
  }

  /** Whether the last rendering has been written. */
  get isCurrent(): boolean {
    return this.#isCurrent;
  }

  /** Schedules a rendering if it differs from the last one. `undefined` withholds the files. */
  update(files: readonly RenderedFile[] | undefined, now: number): void {
    const previous = this.#files;
    this.#files = files;
    if (files?.every(({ content }, at) => previous?.[at]?.content.equals(content))) return;
    this.#isCurrent = false;
    this.#dueAt = NEVER;
    if (files === undefined) return;
    const waits = files.map(({ spec }) => spec.wait);
    this.#deadline = Math.min(this.#deadline, now + Math.max(...waits.map((it) => it.maxMs)));
    this.#dueAt = Math.min(now + Math.max(...waits.map((it) => it.minMs)), this.#deadline);
    this.#backoff.reset();
  }

  /** Returns the files to write now. The caller must report the outcome to `finish`. */
  getDueFiles(now: number): readonly RenderedFile[] | undefined {
    return this.#dueAt <= now ? this.#files : undefined;
  }

  finish(hasSucceeded: boolean, now: number): void {
    this.#deadline = NEVER;
    this.#dueAt = hasSucceeded ? NEVER : now + this.#backoff.nextMs();
    this.#isCurrent = hasSucceeded;
    this.#wasWritten ||= hasSucceeded;
  }
}
