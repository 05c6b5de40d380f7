import { constants, stat } from "node:fs/promises";
import { resolve } from "node:path";
import { KvorumError } from "../../util/errors.ts";
import { canAccess } from "../fs/read-text.ts";

/**
 * Rejects with Go's error message if `program` is not found in `path`. Does not check names that
 * contain a slash.
 */
export async function requireInPath(program: string, path: string): Promise<void> {
  if (program.includes("/")) return;
  for (const directory of path.split(":")) {
    if (await isExecutable(`${directory}/${program}`)) return;
  }
  throw execError(program, "executable file not found in $PATH");
}

/** Returns the absolute path of a program as seen from `directory`. Rejects if it cannot be run. */
export async function resolveExecutable(
  program: string,
  { path, directory }: { readonly path: string; readonly directory: string },
): Promise<string> {
  const parent = await stat(directory).catch(() => undefined);
  if (!parent?.isDirectory())
    throw new KvorumError("unavailable", `chdir ${directory}: no such directory`);
  if (!program.includes("/")) {
    for (const candidate of path.split(":").map((entry) => resolve(directory, entry, program))) {
      if ((await isExecutable(candidate)) && (await stat(candidate)).isFile()) return candidate;
    }
    throw execError(program, "executable file not found in $PATH");
  }
  const absolutePath = resolve(directory, program);
  const found = await stat(absolutePath).catch(() => undefined);
  if (found === undefined) throw execError(program, "no such file or directory");
  if (found.isDirectory() || !(await isExecutable(absolutePath)))
    throw execError(program, "permission denied");
  return absolutePath;
}

function isExecutable(path: string): Promise<boolean> {
  return canAccess(path, constants.X_OK);
}

function execError(program: string, reason: string): KvorumError {
  return new KvorumError("unavailable", `exec: ${JSON.stringify(program)}: ${reason}`);
}
