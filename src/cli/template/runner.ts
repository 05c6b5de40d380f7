import { realClock, sleepUnlessAborted } from "../../lib/platform/index.ts";
import { TemplateError } from "../../lib/template/errors.ts";
import type { Template } from "../../lib/template/syntax.ts";
import { Backoff } from "../../lib/util/async/backoff.ts";
import { FileError } from "../../lib/util/file-error.ts";
import type { AdvisingClient } from "../advising-client.ts";
import type { Terminal } from "../command.ts";
import { escapeControlCharacters, escapeToSingleLine } from "../escape.ts";
import { TemplateInputs } from "./inputs/inputs.ts";
import type { Obstacle } from "./inputs/rendering.ts";
import type { TemplateOptions, TemplateSpec } from "./options.ts";
import { type RenderedFile, replaceFiles, runPendingCommands } from "./publish.ts";
import { loadTemplate, renderTemplate } from "./source.ts";

const MIN_RETRY_MS = 1_000;
const MAX_RETRY_MS = 30_000;
const NEVER = Number.POSITIVE_INFINITY;

/** Keeps the files current. They change together, and only for a rendering without an obstacle. */
export class TemplateRunner implements AsyncDisposable {
  readonly #options: TemplateOptions;
  readonly #terminal: Terminal;
  readonly #inputs: TemplateInputs;
  readonly #stop = new AbortController();
  readonly #backoff = new Backoff(MIN_RETRY_MS, MAX_RETRY_MS);
  #wakeUp = new AbortController();
  #templates: ReadonlyMap<TemplateSpec, Template> | undefined;
  #needsLoading = true;
  #needsRendering = false;
  /** The last rendering, unless it had an obstacle. */
  #files: readonly RenderedFile[] | undefined;
  /** When to publish next. At first, that is only for the commands that an earlier run has left. */
  #dueAt = 0;
  /** The time beyond which further changes no longer postpone `#dueAt`. */
  #deadline = 0;
  /** The last problem that was logged, until the files are current again. */
  #problem: string | undefined;
  #exitCode: number;

  constructor(client: AdvisingClient, options: TemplateOptions, terminal: Terminal) {
    this.#options = options;
    this.#terminal = terminal;
    // An interrupted `-once` has not done its job.
    this.#exitCode = options.isOnce ? 1 : 0;
    this.#inputs = new TemplateInputs(
      { client, allowsIncomplete: options.allowsIncomplete },
      () => {
        this.#needsRendering = true;
        this.#wakeUp.abort();
      },
    );
  }

  /** Runs until it is stopped, or with `-once` until it has a result. Returns the exit code. */
  async run(): Promise<number> {
    while (!this.#stop.signal.aborted) {
      this.#wakeUp = new AbortController();
      if (this.#needsLoading) await this.#load();
      else if (this.#needsRendering && !this.#inputs.isLoading) this.#render();
      else if (this.#dueAt > realClock.now())
        await sleepUnlessAborted(realClock, this.#dueAt - realClock.now(), this.#wakeUp.signal);
      else await this.#publish();
    }
    return this.#exitCode;
  }

  /** Reads the template files again. */
  reload(): void {
    this.#needsLoading = true;
    this.#wakeUp.abort();
  }

  stop(exitCode = this.#exitCode): void {
    this.#exitCode = exitCode;
    this.#stop.abort();
    this.#wakeUp.abort();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#inputs[Symbol.asyncDispose]();
  }

  async #load(): Promise<void> {
    this.#needsLoading = false;
    try {
      const templates = new Map<TemplateSpec, Template>();
      for (const spec of this.#options.specs) templates.set(spec, await loadTemplate(spec.source));
      this.#templates = templates;
      this.#files = undefined;
      this.#needsRendering = true;
    } catch (error) {
      if (!(error instanceof FileError || error instanceof TemplateError)) throw error;
      this.#log("ERROR", `Failed to load the templates: ${error.message}`);
      if (this.#templates === undefined) this.stop(1);
    }
  }

  #render(): void {
    this.#needsRendering = false;
    const context = { env: this.#terminal.env, timeMs: realClock.wall() };
    const files: RenderedFile[] = [];
    const texts = [...(this.#templates?.values() ?? [])].map(({ text }) => text);
    const obstacle = this.#inputs.render(texts, (rendering) => {
      for (const [spec, template] of this.#templates ?? [])
        files.push({ spec, template, content: renderTemplate(template, rendering, context) });
    });
    if (obstacle === undefined) this.#schedule(files);
    else this.#withhold(obstacle);
  }

  #schedule(files: readonly RenderedFile[]): void {
    const previous = this.#files;
    this.#files = files;
    if (files.every(({ content }, at) => previous?.[at]?.content.equals(content))) return;
    const { minMs, maxMs } = this.#options.wait;
    const now = realClock.now();
    this.#deadline = Math.min(this.#deadline, now + maxMs);
    this.#dueAt = Math.min(now + minMs, this.#deadline);
    this.#backoff.reset();
  }

  #withhold(obstacle: Obstacle): void {
    this.#files = undefined;
    if (obstacle.kind === "loading") return;
    this.#report(obstacle.message);
    if (obstacle.kind === "failed" && this.#options.isOnce) this.stop(1);
  }

  async #publish(): Promise<void> {
    const files = this.#files;
    this.#dueAt = NEVER;
    if (files !== undefined) this.#deadline = NEVER;
    const failure = this.#options.isDry ? this.#print(files ?? []) : await this.#write(files ?? []);
    if (this.#stop.signal.aborted) return;
    if (failure !== undefined) {
      this.#report(failure);
      this.#dueAt = realClock.now() + this.#backoff.nextMs();
    }
    if (files === undefined) return;
    if (this.#options.isOnce) this.stop(failure === undefined ? 0 : 1);
    else if (failure === undefined && this.#problem !== undefined) {
      this.#problem = undefined;
      this.#log("INFO", "The files are up to date");
    }
  }

  async #write(files: readonly RenderedFile[]): Promise<string | undefined> {
    const context = {
      options: this.#options,
      env: this.#terminal.env,
      signal: this.#stop.signal,
      logInfo: (message: string) => this.#log("INFO", message),
    };
    const failure = await replaceFiles(files, context);
    const commandFailure = await runPendingCommands(context);
    return failure ?? commandFailure;
  }

  #print(files: readonly RenderedFile[]): undefined {
    const { isOutputTty } = this.#terminal;
    for (const { spec, content } of files) {
      this.#terminal.print(`> ${spec.destination}`);
      this.#terminal.write(isOutputTty ? escapeControlCharacters(content.toString()) : content);
    }
  }

  /** Logs a problem, unless it only repeats the last one. */
  #report(problem: string): void {
    if (problem !== this.#problem) this.#log("ERROR", problem);
    this.#problem = problem;
  }

  #log(level: "INFO" | "ERROR", message: string): void {
    this.#terminal.error(`[${level}] template: ${escapeToSingleLine(message)}`);
  }
}
