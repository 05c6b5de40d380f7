import { access, constants, stat } from "node:fs/promises";
import { resolve } from "node:path";
import { KvorumError } from "../../util/errors.ts";

/**
 * Rejects with Go's error message if `program` is not found in `path`. Does not check names that
 * contain a slash.
 */
export async function requireInPath(program: string, path: string): Promise<void> {
  if (program.includes("/")) return;
  for (const directory of path.split(":")) {
    if (await isExecutable(`${directory}/${program}`)) return;
  }
  throw new KvorumError(
    "unavailable",
    `exec: ${JSON.stringify(program)}: executable file not found in $PATH`,
  );
}

/** Returns the absolute path of a program as seen from `directory`. Rejects if it cannot be run. */
export async function resolveExecutable(
  program: string,
  { path, directory }: { readonly path: string; readonly directory: string },
): Promise<string> {
  const isDirectory = await stat(directory).then(
    (found) => found.isDirectory(),
    () => false,
  );
  if (!isDirectory) throw new KvorumError("unavailable", `chdir ${directory}: no such directory`);
  if (!program.includes("/")) {
    for (const candidate of path.split(":").map((entry) => resolve(directory, entry, program))) {
      if ((await isExecutable(candidate)) && (await stat(candidate)).isFile()) return candidate;
    }
    throw new KvorumError(
      "unavailable",
      `exec: ${JSON.stringify(program)}: executable file not found in $PATH`,
    );
  }
  const absolutePath = resolve(directory, program);
  const found = await stat(absolutePath).catch(() => undefined);
  if (found === undefined)
    throw new KvorumError(
      "unavailable",
      `exec: ${JSON.stringify(program)}: no such file or directory`,
    );
  if (found.isDirectory() || !(await isExecutable(absolutePath)))
    throw new KvorumError("unavailable", `exec: ${JSON.stringify(program)}: permission denied`);
  return absolutePath;
}

async function isExecutable(path: string): Promise<boolean> {
  try {
    await access(path, constants.X_OK);
    return true;
  } catch {
    return false; // Missing or not executable.
  }
}
