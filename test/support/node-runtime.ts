// Some builds of Node, such as conda-forge's, load libraries from their own installation.
import { execFileSync } from "node:child_process";
import { copyFileSync, mkdirSync } from "node:fs";
import { basename, dirname, join } from "node:path";

/** Lists the libraries that a Node executable finds relative to itself. */
function listOwnLibraries(node: string): readonly string[] {
  const paths = execFileSync("ldd", [node], { encoding: "utf8" }).match(/\/\S+(?= \()/g) ?? [];
  return paths.filter((path) => path.includes("/../lib/"));
}

/** Copies a Node executable into `directory`, and its own libraries into `lib` beside it. */
export function copyNode(directory: string, node: string = process.execPath): void {
  const libraries = join(dirname(directory), "lib");
  for (const path of [directory, libraries]) mkdirSync(path, { recursive: true });
  copyFileSync(node, join(directory, "node"));
  for (const path of listOwnLibraries(node)) copyFileSync(path, join(libraries, basename(path)));
}
