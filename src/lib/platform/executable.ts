import { access, constants, stat } from "node:fs/promises";
import { resolve } from "node:path";
import { KvorumError } from "../util/errors.ts";

/** Refuses a program that no folder of the path has, in Go's words, which name the program as it was given. Names with a slash are left to the system. */
export async function refuseMissing(program: string, path: string): Promise<void> {
  if (program.includes("/")) return;
  for (const folder of path.split(":")) {
    if (await isRunnable(`${folder}/${program}`)) return;
  }
  throw new KvorumError("unavailable", `exec: ${JSON.stringify(program)}: executable file not found in $PATH`);
}

/** Returns the absolute path of a program as seen from `folder`. Rejects if it cannot be run. */
export async function refuseUnrunnable(program: string, { path, folder }: { readonly path: string; readonly folder: string }): Promise<string> {
  const isFolder = await stat(folder).then(
    (found) => found.isDirectory(),
    () => false,
  );
  if (!isFolder) throw new KvorumError("unavailable", `chdir ${folder}: no such directory`);
  if (!program.includes("/")) {
    for (const candidate of path.split(":").map((directory) => resolve(folder, directory, program))) {
      if ((await isRunnable(candidate)) && (await stat(candidate)).isFile()) return candidate;
    }
    throw new KvorumError("unavailable", `exec: ${JSON.stringify(program)}: executable file not found in $PATH`);
  }
  const place = resolve(folder, program);
  const found = await stat(place).catch(() => undefined);
  if (found === undefined) throw new KvorumError("unavailable", `exec: ${JSON.stringify(program)}: no such file or directory`);
  if (found.isDirectory() || !(await isRunnable(place))) throw new KvorumError("unavailable", `exec: ${JSON.stringify(program)}: permission denied`);
  return place;
}

async function isRunnable(path: string): Promise<boolean> {
  try {
    await access(path, constants.X_OK);
    return true;
  } catch {
    return false; // not there, or not for us: the next folder
  }
}
