import type { Template } from "../../lib/template/syntax.ts";
import { Backoff } from "../../lib/util/async/backoff.ts";
import type { ConsumerProblem } from "../../lib/util/consumers.ts";
import type { Versions } from "./inputs/versions.ts";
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
  #failure: ConsumerProblem | undefined;
  #isUntried = false;
  /** The inputs of `#files`, of the files on disk, and of those that the program has loaded. */
  readonly #versions: Record<"rendered" | "written" | "loaded", Versions> = {
    rendered: [],
    written: [],
    loaded: [],
  };
  /** Whether the commands have succeeded since the last write. */
  #isLoaded = false;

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

  /** Why the last attempt to write the files has failed. */
  get failure(): ConsumerProblem | undefined {
    return this.#failure;
  }

  /** Whether the last rendering still waits for its first attempt. */
  get isUntried(): boolean {
    return this.#isUntried;
  }

  /** The versions that the program may use. Until a command has succeeded, there are two sets. */
  get usedVersions(): readonly Versions[] {
    return [this.#versions.written, this.#versions.loaded];
  }

  /** Records input versions that produce the same files as the last rendering. */
  setVersions(versions: Versions): void {
    if (this.#files === undefined) return;
    this.#versions.rendered = versions;
    if (!this.#isCurrent) return;
    this.#versions.written = versions;
    if (this.#isLoaded) this.#versions.loaded = versions;
  }

  /** Records that no command is pending. */
  markLoaded(): void {
    this.#isLoaded = true;
    this.#versions.loaded = this.#versions.written;
  }

  /** Schedules a rendering if it differs from the last one. `undefined` withholds the files. */
  update(files: readonly RenderedFile[] | undefined, now: number): void {
    const previous = this.#files;
    this.#files = files;
    if (files?.every(({ content }, at) => previous?.[at]?.content.equals(content))) return;
    this.#isCurrent = false;
    this.#isUntried = files !== undefined;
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

  finish(failure: ConsumerProblem | undefined, now: number): void {
    const hasSucceeded = failure === undefined;
    this.#failure = failure;
    this.#isUntried = false;
    this.#deadline = NEVER;
    this.#dueAt = hasSucceeded ? NEVER : now + this.#backoff.nextMs();
    this.#isCurrent = hasSucceeded;
    this.#wasWritten ||= hasSucceeded;
    if (!hasSucceeded) return;
    this.#isLoaded = false;
    this.#versions.written = this.#versions.rendered;
  }
}
