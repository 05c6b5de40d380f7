// Extracts the files and commands from a page of the manual. README.md describes the notation.
import assert from "node:assert/strict";
import { readProjectFile } from "../../architecture/files.ts";

interface FileStep {
  readonly kind: "file";
  /** A machine or a group of machines. */
  readonly target: string;
  readonly path: string;
  readonly text: string;
}

export interface CommandStep {
  readonly kind: "command";
  /** The name in the prompt: a machine or a group of machines. */
  readonly target: string;
  readonly command: string;
  readonly output: string;
  readonly flags: readonly string[];
  /** Set if the command is from an earlier release's page, and must no longer work as shown. */
  readonly isBroken?: true;
}

export type Step = FileStep | CommandStep;

export interface Section {
  readonly title: string;
  readonly steps: readonly Step[];
}

/** Returns the sections of a page, in one version of the manual. */
export type PageReader = (path: string) => readonly Section[];

export const readCurrentPage: PageReader = (path) => parseSections(readProjectFile(path));

/** Splits a page at the headings below its title. */
export function parseSections(page: string): readonly Section[] {
  return page
    .split(/^##+ /m)
    .map((text) => ({ title: text.slice(0, text.indexOf("\n")), steps: parseSteps(text) }));
}

export function parseSteps(page: string): readonly Step[] {
  const blocks = [...page.matchAll(/^```(\w[^\n]*)\n(.*?)^```$/gms)];
  return blocks.flatMap(([, fence = "", text = ""]): readonly Step[] => {
    const path = / file=(\S+)/.exec(fence)?.[1];
    const target = / on=(\S+)/.exec(fence)?.[1] ?? "all";
    if (path !== undefined) return [{ kind: "file", target, path, text }];
    const [language, ...flags] = fence.split(" ");
    if (language !== "console") return [];
    return text.split(/^(?=[\w-]*\$ )/m).map((part) => parseCommand(part, flags));
  });
}

function parseCommand(text: string, flags: readonly string[]): CommandStep {
  const [, prompt, command = "", output = ""] =
    /^([\w-]*)\$ (.*?)(?<!\\)\n(.*)$/s.exec(text) ?? assert.fail(`No prompt in: ${text}`);
  return { kind: "command", target: prompt || "node-1", command, output, flags };
}

/** Runs a step with `run`. If the step is broken, rejects unless `run` does. */
export async function checkStep(step: Step, run: () => Promise<void>): Promise<void> {
  if (step.kind === "file" || !step.isBroken) return run();
  await assert.rejects(run, `"${step.command}" works as shown. Remove its expected failure`);
}

/** Reports whether a command has printed what the page shows. */
export function matchesOutput({ output, flags }: CommandStep, actual: string): boolean {
  const toPattern = (word: string): string =>
    flags.includes("varies") && /\d/.test(word)
      ? "\\S+"
      : word.replace(/[$()*+.?[\\\]^{|}]/g, "\\$&");
  const pattern = splitWords(output).map(toPattern).join(" ").replace(/ ?… ?/g, ".*");
  return new RegExp(`^${pattern}$`).test(splitWords(actual).join(" "));
}

function splitWords(text: string): readonly string[] {
  return text.trim().split(/\s+/);
}
