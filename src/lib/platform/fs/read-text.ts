import { access, readFile } from "node:fs/promises";

/** Returns the content of a file, or `undefined` if it is missing or unreadable. */
export function tryReadText(path: string): Promise<string | undefined> {
  return readFile(path, "utf8").catch(() => undefined);
}

/** Returns the content of a file, or an empty string if it is missing or unreadable. */
export async function readTextOrEmpty(path: string): Promise<string> {
  return (await tryReadText(path)) ?? "";
}

/** Reports whether a path exists and permits `mode`, such as `X_OK`. */
export function canAccess(path: string, mode?: number): Promise<boolean> {
  return access(path, mode).then(
    () => true,
    () => false,
  );
}
