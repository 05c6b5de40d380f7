import { type ConsumerStatus, listConsumerInputs } from "../../api/mirror/index.ts";
import { realClock, sleepUnlessAborted } from "../../lib/platform/index.ts";
import type { Template } from "../../lib/template/syntax.ts";
import type { ConsumerProblem } from "../../lib/util/consumers.ts";
import type { AdvisingClient } from "../advising-client.ts";
import type { Terminal } from "../command.ts";
import { escapeControlCharacters } from "../escape.ts";
import { createRetryBackoff, FileGroup, NEVER } from "./file-group.ts";
import { TemplateInputs } from "./inputs/inputs.ts";
import { type Obstacle, type Rendering, toObstacleProblem } from "./inputs/rendering.ts";
import { selectOldest, type Versions } from "./inputs/versions.ts";
import type { TemplateOptions, TemplateSpec } from "./options.ts";
import { type RenderedFile, replaceFiles, runPendingCommands } from "./publish.ts";
import { renderTemplate } from "./source.ts";

export type LogLevel = "INFO" | "ERROR";

interface RunnerContext {
  readonly client: AdvisingClient;
  readonly options: TemplateOptions;
  /** The parsed templates of each group. */
  readonly groups: readonly ReadonlyMap<TemplateSpec, Template>[];
  readonly terminal: Terminal;
  readonly log: (level: LogLevel, message: string) => void;
  /** Runs once, when all files have been written and their commands have succeeded. */
  readonly onReady: () => void;
  /** Runs whenever files have been replaced after that. */
  readonly onChange: () => void;
  /** Runs whenever the reported versions or the reported problem may have changed. */
  readonly onStatus: () => void;
}

/** `done` is the result of `-once`. */
type RunnerOutcome = "done" | "failed" | "stopped";

/** Keeps the files current. Those of a group change only for a rendering without an obstacle. */
export class TemplateRunner implements AsyncDisposable {
  readonly #context: RunnerContext;
  readonly #groups: readonly FileGroup[];
  readonly #inputs: TemplateInputs;
  readonly #interrupt = new AbortController();
  readonly #commandBackoff = createRetryBackoff();
  #wakeUp = new AbortController();
  #outcome: RunnerOutcome | undefined;
  #needsRendering = true;
  #isReady = false;
  /** When to run the pending commands. At first, only an earlier run can have left any. */
  #commandsDueAt = 0;
  /** The problems that have been logged, by their source, until the files are current again. */
  readonly #problems = new Map<FileGroup | "rendering" | "commands", string>();
  #renderingProblem: ConsumerProblem | undefined;
  #commandProblem: ConsumerProblem | undefined;
  /** Whether the last rendering has lacked an input, so that its outcome is open. */
  #isLoading = false;
  #isPublishing = false;
  /** The versions of the inputs from which the files were last rendered. */
  #rendered: Versions = [];
  /** The versions to which the reported problem applies, or else `#rendered`. */
  #seen: Versions = [];
  #problem: ConsumerProblem | undefined;

  constructor(context: RunnerContext) {
    const { client, options, groups } = context;
    this.#context = context;
    this.#groups = groups.map((templates) => new FileGroup(templates));
    this.#inputs = new TemplateInputs(
      { client, allowsIncomplete: options.allowsIncomplete },
      {
        onChange: () => {
          this.#needsRendering = true;
          this.#wakeUp.abort();
        },
        onVersions: () => this.#recordVersions(),
      },
    );
  }

  /** Runs until it is stopped, or with `-once` until it has a result. */
  async run(): Promise<RunnerOutcome> {
    while (this.#outcome === undefined) {
      this.#wakeUp = new AbortController();
      const dueAt = Math.min(this.#commandsDueAt, ...this.#groups.map((group) => group.dueAt));
      if (this.#needsRendering && !this.#inputs.isLoading) this.#render();
      else if (dueAt > realClock.now())
        await sleepUnlessAborted(realClock, dueAt - realClock.now(), this.#wakeUp.signal);
      else await this.#publish();
    }
    return this.#outcome;
  }

  getStatus(): ConsumerStatus {
    const sets = this.#groups.flatMap((group) => group.usedVersions);
    // A set that lacks an input is older than the first rendering that has read it.
    const used = sets.flatMap((set) => listConsumerInputs(set, this.#seen));
    const inUse = selectOldest(
      used.map(({ Kind, Name, InUse }) => ({ Kind, Name, Version: InUse })),
    );
    return { Inputs: listConsumerInputs(inUse, this.#seen), Problem: this.#problem };
  }

  /** Ends `run` after the current change. */
  stop(): void {
    this.#outcome ??= "stopped";
    this.#wakeUp.abort();
  }

  /** Ends `run`, and also a check or a command that is running. */
  interrupt(): void {
    this.stop();
    this.#interrupt.abort();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#inputs[Symbol.asyncDispose]();
  }

  #render(): void {
    this.#needsRendering = false;
    const { isOnce } = this.#context.options;
    const groups = this.#groups.filter((group) => !(isOnce && group.wasWritten));
    const texts = groups.flatMap((group) => [...group.templates.values()].map(({ text }) => text));
    let isFatal = false;
    let cause: ConsumerProblem["Cause"] | undefined;
    const obstacle = this.#inputs.render(texts, (rendering) => {
      const results = groups.map((group) => this.#renderGroup(group, rendering));
      const obstacles = results.flatMap(({ obstacle }) => obstacle ?? []);
      const messages = new Set(obstacles.flatMap((it) => ("message" in it ? it.message : [])));
      // The inputs hide the values in this message.
      if (messages.size > 0) rendering.fail([...messages].join(". "));
      cause = obstacles.flatMap((it) => toObstacleProblem(it)?.Cause ?? [])[0];
      this.#isLoading = obstacles.some(({ kind }) => kind === "loading");
      isFatal = results.some((result) => result.isFatal);
      // Groups wait for each other's reads, so that a shared command runs only once.
      const isUsable = !rendering.isOverLimit && !this.#isLoading;
      for (const { group, files, obstacle } of results)
        group.update(isUsable && obstacle === undefined ? files : undefined, realClock.now());
    });
    const message = obstacle?.kind === "loading" ? undefined : obstacle?.message;
    if (message !== undefined) this.#renderingProblem = cause && { Cause: cause, Message: message };
    else if (!this.#isLoading) this.#renderingProblem = undefined;
    this.#recordVersions();
    if (message === undefined) return;
    this.#report("rendering", message);
    if (isFatal) this.#outcome = "failed";
  }

  /** Records the newest input versions as rendered, if their data has not changed. */
  #recordVersions(): void {
    if (this.#needsRendering) return;
    this.#rendered = this.#inputs.versions;
    for (const group of this.#groups) group.setVersions(this.#rendered);
    this.#updateStatus();
  }

  #updateStatus(): void {
    const failure = this.#groups.find((group) => group.failure !== undefined)?.failure;
    this.#problem = this.#renderingProblem ?? failure ?? this.#commandProblem;
    // Report the version that failed, so that `-wait` does not blame a later write.
    const isOpen = this.#isLoading || this.#isPublishing || this.#groups.some((it) => it.isUntried);
    if (this.#problem === undefined || !isOpen || this.#seen.length === 0)
      this.#seen = this.#rendered;
    this.#context.onStatus();
  }

  #renderGroup(
    group: FileGroup,
    rendering: Rendering,
  ): {
    readonly group: FileGroup;
    readonly files: readonly RenderedFile[];
    readonly obstacle: Obstacle | undefined;
    readonly isFatal: boolean;
  } {
    const context = { env: this.#context.options.env, timeMs: realClock.wall() };
    const files = [...group.templates].map(([spec, template]) => {
      return { spec, template, content: renderTemplate(template, rendering, context) };
    });
    const { obstacle } = rendering;
    // The next group must not inherit the obstacle.
    rendering.obstacle = undefined;
    const isFatal = obstacle?.kind === "failed" && this.#endsOnFailure(group);
    return { group, files, obstacle, isFatal };
  }

  #endsOnFailure({ templates }: FileGroup): boolean {
    return this.#context.options.isOnce || [...templates.keys()].some((it) => it.isErrorFatal);
  }

  async #publish(): Promise<void> {
    const { options, log } = this.#context;
    const signal = this.#interrupt.signal;
    let hasChanged = false;
    const onReplaced = (message: string): void => {
      hasChanged = true;
      log("INFO", message);
    };
    const context = { options, env: options.env, signal, onReplaced };
    const now = realClock.now();
    this.#isPublishing = true;
    for (const group of this.#groups) {
      const files = group.getDueFiles(now);
      if (files === undefined) continue;
      const failure = options.isDry ? this.#print(files) : await replaceFiles(files, context);
      if (signal.aborted) return;
      group.finish(failure, realClock.now());
      if (failure !== undefined) this.#report(group, failure.Message);
      if (failure !== undefined && this.#endsOnFailure(group)) this.#outcome = "failed";
    }
    const failure = options.isDry ? undefined : await runPendingCommands(context);
    if (signal.aborted) return;
    if (hasChanged && this.#isReady) this.#context.onChange();
    if (hasChanged) this.#commandBackoff.reset();
    this.#commandsDueAt =
      failure === undefined ? NEVER : realClock.now() + this.#commandBackoff.nextMs();
    if (failure !== undefined) this.#report("commands", failure);
    else for (const group of this.#groups) group.markLoaded();
    this.#commandProblem =
      failure === undefined ? undefined : { Cause: "reload", Message: failure };
    this.#isPublishing = false;
    this.#updateStatus();
    if (this.#groups.every((group) => group.wasWritten)) this.#conclude(failure === undefined);
  }

  /** Reports the state after a change, once every group has been written. */
  #conclude(haveCommandsSucceeded: boolean): void {
    const { options, log, onReady } = this.#context;
    if (this.#outcome !== undefined) return;
    if (options.isOnce) this.#outcome = haveCommandsSucceeded ? "done" : "failed";
    if (!haveCommandsSucceeded) return;
    if (!this.#isReady) onReady();
    this.#isReady = true;
    if (options.isOnce || this.#problems.size === 0) return;
    if (!this.#groups.every((group) => group.isCurrent)) return;
    this.#problems.clear();
    log("INFO", "The files are up to date");
  }

  #print(files: readonly RenderedFile[]): undefined {
    const { terminal } = this.#context;
    for (const { spec, content } of files) {
      terminal.print(`> ${spec.destination}`);
      terminal.write(terminal.isOutputTty ? escapeControlCharacters(content.toString()) : content);
    }
  }

  /** Logs a problem, unless it only repeats the last one of its source. */
  #report(source: FileGroup | "rendering" | "commands", problem: string): void {
    if (problem !== this.#problems.get(source)) this.#context.log("ERROR", problem);
    this.#problems.set(source, problem);
  }
}
