// Connects the runner to the signals, the program of `-exec`, and systemd.
import { ConsumerReporter } from "../../api/mirror/index.ts";
import { realClock } from "../../lib/platform/index.ts";
import { TemplateError } from "../../lib/template/errors.ts";
import type { Template } from "../../lib/template/syntax.ts";
import { getErrorMessage, KvorumError, wrapError } from "../../lib/util/errors.ts";
import type { AdvisingClient } from "../advising-client.ts";
import type { Terminal } from "../command.ts";
import { escapeToSingleLine } from "../escape.ts";
import type { FlagSet } from "../flags.ts";
import { SystemdNotifier } from "../systemd.ts";
import type { Job } from "../tool-config/session.ts";
import type { Settings } from "../tool-config/settings.ts";
import type { ToolProgram } from "../tool-config/tool-program.ts";
import { checkReadable } from "./inputs/check-readable.ts";
import type { Rendering } from "./inputs/rendering.ts";
import { parseTemplateOptions, type TemplateOptions, type TemplateSpec } from "./options.ts";
import { type RenderedFile, replaceFiles } from "./publish.ts";
import { type LogLevel, TemplateRunner } from "./runner.ts";
import { loadTemplate, renderTemplate } from "./source.ts";

interface LoadedTemplates {
  readonly options: TemplateOptions;
  readonly groups: readonly ReadonlyMap<TemplateSpec, Template>[];
  readonly terminal: Terminal;
}

export function logLine(terminal: Terminal, level: LogLevel, message: string): void {
  terminal.error(`[${level}] template: ${escapeToSingleLine(message)}`);
}

/** Reads the templates. Rejects with `KvorumError` or `FileError`. */
export async function prepareTemplateJob(
  flags: FlagSet,
  settings: Settings,
  terminal: Terminal,
): Promise<Job> {
  const options = await parseTemplateOptions(flags, settings, terminal.env);
  const groups: ReadonlyMap<TemplateSpec, Template>[] = [];
  for (const specs of options.groups) groups.push(await loadGroup(specs));
  return {
    words: options.program?.words ?? [],
    check: (client, signal) => checkTemplates({ options, groups, terminal }, client, signal),
    run: (client, program) => runTemplates({ options, groups, terminal }, client, program),
  };
}

async function loadGroup(
  specs: readonly TemplateSpec[],
): Promise<ReadonlyMap<TemplateSpec, Template>> {
  const templates = new Map<TemplateSpec, Template>();
  try {
    for (const spec of specs) templates.set(spec, await loadTemplate(spec.source));
  } catch (error) {
    if (!(error instanceof TemplateError)) throw error;
    throw wrapError("config", "Failed to load the templates", error);
  }
  return templates;
}

/** Renders and checks the files without replacing them. Rejects with `KvorumError`. */
async function checkTemplates(
  { options, groups }: LoadedTemplates,
  client: AdvisingClient,
  signal: AbortSignal,
): Promise<void> {
  const { env, allowsIncomplete } = options;
  const context = { env, timeMs: realClock.wall() };
  let rendered: readonly (readonly RenderedFile[])[] = [];
  const render = (rendering: Rendering): void => {
    rendered = groups.map((group) =>
      [...group].map(([spec, template]) => {
        return { spec, template, content: renderTemplate(template, rendering, context) };
      }),
    );
  };
  const texts = groups.flatMap((group) => [...group.values()].map(({ text }) => text));
  await checkReadable({ client, allowsIncomplete }, texts, render, signal);
  for (const files of rendered) {
    const publishing = { options, env, signal, onReplaced: (): void => undefined };
    const problem = await replaceFiles(files, publishing, { isDryRun: true });
    if (problem !== undefined) throw new KvorumError("config", problem.Message);
  }
}

async function runTemplates(
  loaded: LoadedTemplates,
  client: AdvisingClient,
  program: ToolProgram,
): Promise<number> {
  const { options, terminal } = loaded;
  const log = (level: LogLevel, message: string): void => logLine(terminal, level, message);
  const systemd = new SystemdNotifier({ ...terminal.env }, (error) =>
    log("ERROR", `Failed to notify systemd: ${getErrorMessage(error)}`),
  );
  let programExit: Promise<number> | undefined;
  const runner: TemplateRunner = new TemplateRunner({
    ...loaded,
    client,
    log,
    onReady() {
      // A single rendering only prepares another process of the unit.
      if (!options.isOnce || options.program !== undefined) systemd.ready();
      if (options.program === undefined) return;
      // From here on, the exit code is the program's, so advice about a request would mislead.
      client.stopAdvising();
      programExit = program.run(options.program.env).finally(() => runner.stop());
    },
    onChange() {
      if (options.program?.followsChanges) program.refresh();
    },
    onStatus: () => reporter?.update(),
  });
  const identity = { kind: "template", name: options.name } as const;
  await using reporter =
    options.isOnce || options.isDry
      ? undefined
      : new ConsumerReporter(client, { ...identity, getStatus: () => runner.getStatus() });
  const stop = (): void => {
    if (program.isReloading) runner.stop();
    // A program that is still shutting down keeps getting current files.
    else if (programExit === undefined) runner.interrupt();
  };
  program.stopped.addEventListener("abort", stop);
  if (program.stopped.aborted) stop();
  const outcome = await runner.run().finally(() => runner[Symbol.asyncDispose]());
  if (outcome === "failed") {
    program.stop();
    // Otherwise, the change that has ended this process would seem to have no consumer.
    await reporter?.abandon();
  }
  const programCode = await programExit;
  await systemd.done;
  // An interrupted `-once` has not done its job.
  const isUnfinished = outcome === "stopped" && options.isOnce;
  return outcome === "failed" || isUnfinished ? program.failureExitCode : (programCode ?? 0);
}
