import { execFileSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

/** The project's root directory, without a trailing slash. */
export const ROOT = dirname(dirname(dirname(fileURLToPath(import.meta.url))));

/**
 * Returns all files that git tracks, plus the untracked files that are not ignored. The paths are
 * sorted and relative to the project root.
 */
export function listProjectFiles(): readonly string[] {
  const listed = execFileSync("git", ["ls-files", "--cached", "--others", "--exclude-standard"], {
    cwd: ROOT,
    encoding: "utf8",
    maxBuffer: 16 << 20,
  });
  return [
    ...new Set(listed.split("\n").filter((path) => path !== "" && existsSync(join(ROOT, path)))),
  ].sort();
}

export function readProjectFile(path: string): string {
  return readFileSync(join(ROOT, path), "utf8");
}

/** Returns the import specifiers of a TypeScript source, including type-only imports. */
export function parseImports(source: string): readonly string[] {
  const found = source.matchAll(
    /^\s*(?:import|export)\b[^;"']*?\bfrom\s*["']([^"']+)["']|^\s*import\s*["']([^"']+)["']|\bimport\(\s*["']([^"']+)["']\s*\)/gm,
  );
  return [...found].map((match) => match[1] ?? match[2] ?? match[3] ?? "");
}

/** Removes the `import type` declarations, which a bundle does not contain, from a source. */
export function omitTypeImports(source: string): string {
  return source.replace(/^import type [^;]*;/gm, "");
}
