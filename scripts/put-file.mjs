import { mkdirSync, renameSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";

/**
 * Writes a file in one step: whoever reads meanwhile sees it as it was or as it is now, nothing in
 * between. Makes its folder where there is none.
 */
export function putFile(path, contents) {
  const unfinished = join(dirname(path), `.${basename(path)}.${process.pid}`);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(unfinished, contents);
  renameSync(unfinished, path);
}
