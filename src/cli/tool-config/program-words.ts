import { accessSync, constants, statSync } from "node:fs";
import { delimiter, resolve } from "node:path";
import type { Environment } from "../../api/client/index.ts";

/** Quoted text, an escaped character, or a redirection such as `2>&1`. None ends a command. */
const INERT_TEXT = /'[^']*'|"(?:\\.|[^"\\])*"|\\.|[<>]&/gs;
/** Shells have their own versions of these programs, which differ. */
const BUILT_IN_PROGRAMS = ["echo", "printf", "time"];

/**
 * Locates a program to supervise. If a shell is to run a simple command, that command replaces the
 * shell, because dash would stay its parent and die of the signals that are meant for it.
 */
export function prepareProgram(words: readonly string[], env: Environment): readonly string[] {
  const [shell, option, line = ""] = words;
  if (shell !== "/bin/sh" || option !== "-c") return locateProgram(words, env);
  const [name = ""] = line.trim().split(/\s/, 1);
  const [path = ""] = locateProgram([name], env);
  const isProgram = /^[^=]*\//.test(path) && !BUILT_IN_PROGRAMS.includes(name);
  const isSimple = !/[;&|(\n]/.test(line.trim().replace(INERT_TEXT, ""));
  return isProgram && isSimple ? words.with(2, `exec ${line.trim()}`) : words;
}

/**
 * Looks a program up in the command's own PATH, as both tools do. Node would search the PATH of the
 * program, which can be missing or come from a key.
 */
export function locateProgram(words: readonly string[], env: Environment): readonly string[] {
  const [name, ...args] = words;
  if (name === undefined || name.includes("/")) return words;
  const candidates = (env["PATH"]?.split(delimiter) ?? []).map((folder) => resolve(folder, name));
  return [candidates.find(isExecutable) ?? name, ...args];
}

function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return statSync(path).isFile();
  } catch {
    return false; // The search continues past a folder that is missing or denied.
  }
}
