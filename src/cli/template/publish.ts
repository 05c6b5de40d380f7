import { basename, dirname, join } from "node:path";
import type { Template } from "../../lib/template/syntax.ts";
import type { ConsumerProblem } from "../../lib/util/consumers.ts";
import { FileError } from "../../lib/util/file-error.ts";
import { fileExists } from "../input.ts";
import {
  createPreview,
  removeStateFolder,
  type StagedFile,
  stageFile,
  writeStateFile,
} from "../output-file.ts";
import { type Hook, type HookContext, runCheck, runHook } from "./hooks.ts";
import { createMask, type Mask } from "./mask.ts";
import type { TemplateOptions, TemplateSpec } from "./options.ts";

const NOTES = {
  private:
    " with mode 0600, so only its owner can read it. For other readers, use chmod, -mode=0644 or perms",
  "other-owner": " with a new owner or group, because this user may not keep the previous one",
} as const;

export interface RenderedFile {
  readonly spec: TemplateSpec;
  readonly template: Template;
  readonly content: Buffer;
}

interface PublishContext extends HookContext {
  readonly options: TemplateOptions;
  /** Receives a line for the log after each swap. */
  readonly onReplaced: (message: string) => void;
}

/**
 * Replaces the files that have changed, but only once all of them have passed the check. Returns
 * why it has failed, or `undefined`. With `isDryRun`, it stops after the check.
 */
export async function replaceFiles(
  files: readonly RenderedFile[],
  context: PublishContext,
  { isDryRun = false } = {},
): Promise<ConsumerProblem | undefined> {
  const { allowsEmpty } = context.options;
  const changes = new Map<TemplateSpec, StagedFile>();
  try {
    for (const { spec, content } of files) {
      const { destination } = spec;
      const staged = await stageFile(destination, content, spec.file);
      if (staged === undefined) continue;
      changes.set(spec, staged);
      if (!allowsEmpty && isBlank(content) && !isBlank(await staged.readPrevious()))
        return {
          Cause: "invalid",
          Message: `${destination} would become empty, so it stays. To accept that, add -allow-empty`,
        };
    }
    const rejection = await checkChanges(files, changes, context);
    if (rejection !== undefined) return { Cause: "check", Message: rejection };
    if (isDryRun) return undefined;
    for (const { destination, command } of changes.keys())
      if (command !== undefined) await writeStateFile(getMarkPath(destination), []);
    for (const [{ destination }, staged] of changes) {
      await staged.swap();
      context.onReplaced(`Rendered ${destination}${staged.surprise ? NOTES[staged.surprise] : ""}`);
    }
    return undefined;
  } catch (error) {
    if (!(error instanceof FileError)) throw error;
    return { Cause: "invalid", Message: `Failed to replace a file: ${error.message}` };
  } finally {
    for (const staged of changes.values()) await staged[Symbol.asyncDispose]();
  }
}

/** Runs the check for each changed file. Returns why it has rejected one, or `undefined`. */
async function checkChanges(
  files: readonly RenderedFile[],
  changes: ReadonlyMap<TemplateSpec, StagedFile>,
  context: PublishContext,
): Promise<string | undefined> {
  const { check } = context.options;
  if (check === undefined || changes.size === 0) return undefined;
  const copies = new Map(
    files.map(({ spec }) => [spec.destination, changes.get(spec)?.path ?? spec.destination]),
  );
  // One file can include another by its name.
  await using preview = files.length > 1 ? await createPreview(copies) : undefined;
  const paths = [...copies].map(([destination, copy]) => ({
    path: preview?.locate(destination) ?? copy,
    destination,
  }));
  const hideValues = async (output: string): Promise<string> => {
    // A check can quote any file that the checked one includes, in either version.
    const previous = await Promise.all([...changes.values()].map((it) => it.readPrevious()));
    const values = [...files.map(({ content }) => content), ...previous];
    const templates = files.map(({ template }) => template.text);
    return maskAroundPaths(output, paths, createMask({ values, templates }));
  };
  for (const [{ destination }, staged] of changes) {
    const checked = { path: preview?.locate(destination) ?? staged.path, destination, hideValues };
    const reason = await runCheck(check, checked, context);
    if (reason !== undefined) return `The check rejected the new ${destination}: ${reason}`;
  }
  return undefined;
}

/** Masks a check's output, but turns the paths into destinations, and keeps their line numbers. */
function maskAroundPaths(
  output: string,
  [first, ...others]: readonly { readonly path: string; readonly destination: string }[],
  mask: Mask,
): string {
  if (first === undefined) return mask(output);
  const parts = output.split(first.path).map((part, at) => {
    const [lineNumber = ""] = (at > 0 && /^:\d+/.exec(part)) || [];
    return lineNumber + maskAroundPaths(part.slice(lineNumber.length), others, mask);
  });
  return parts.join(first.destination);
}

function isBlank(content: Buffer): boolean {
  return !/\S/.test(content.toString());
}

/**
 * Runs the commands of the replaced files, each once even if files share it. Returns why the first
 * one has failed, or `undefined`.
 */
export async function runPendingCommands(context: PublishContext): Promise<string | undefined> {
  const pending = new Map<string, { readonly command: Hook; readonly files: string[] }>();
  for (const { destination, command } of context.options.groups.flat()) {
    if (command === undefined || !fileExists(getMarkPath(destination))) continue;
    const id = JSON.stringify(command.words);
    const entry = pending.get(id) ?? { command, files: [] };
    pending.set(id, entry);
    entry.files.push(destination);
  }
  let failure: string | undefined;
  for (const { command, files } of pending.values()) {
    let reason = await runHook(command, context.signal);
    try {
      if (reason === undefined)
        for (const file of files) await removeStateFolder(getMarkPath(file));
    } catch (error) {
      if (!(error instanceof FileError)) throw error;
      reason = error.message;
    }
    if (reason !== undefined)
      failure ??= `The command for ${files.join(" and ")} failed: ${reason}`;
  }
  return failure;
}

/**
 * Names the file that exists until a destination's command has succeeded. Without it, a later run
 * would find the content current, and never tell the program.
 */
function getMarkPath(destination: string): string {
  return join(dirname(destination), `.${basename(destination)}.pending`);
}
