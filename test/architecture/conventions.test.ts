import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { describe, it } from "node:test";
import { listProjectFiles, parseImports, ROOT, readProjectFile } from "./files.ts";
import { ALLOWED_IMPORTS } from "./modules.ts";

const files = listProjectFiles();
const code = files.filter((path) => /\.(tsx?|mjs)$/.test(path) && !path.endsWith(".golden.ts"));

describe("the codebase", () => {
  it("has a README in every module", () => {
    const built = Object.keys(ALLOWED_IMPORTS).filter(
      (name) => name !== "lib/template" && files.some((path) => path.startsWith(`src/${name}/`)),
    );
    assert.deepEqual(
      built.filter((name) => !existsSync(join(ROOT, "src", name, "README.md"))),
      [],
    );
  });

  it("has at most 45 files in each source directory", () => {
    const counts = new Map<string, number>();
    for (const path of code.filter((one) => one.startsWith("src/")))
      counts.set(dirname(path), (counts.get(dirname(path)) ?? 0) + 1);
    assert.deepEqual(
      [...counts].filter(([, count]) => count > 45),
      [],
    );
  });

  it("has no to-do markers and no skipped or focused tests", () => {
    // The search terms are split into pieces so that the search does not match this file.
    const marker = new RegExp(
      `\\b(${["TO" + "DO", "FIX" + "ME", "HA" + "CK", "X" + "XX"].join("|")})\\b`,
    );
    const skipped = /\b(?:it|test|describe)\.(?:only|skip|todo)\b|[{,]\s*(?:only|skip|todo):/;
    assert.deepEqual(
      code.flatMap((path) =>
        findLines(
          path,
          (line) => marker.test(line) || (path.startsWith("test/") && skipped.test(line)),
        ),
      ),
      [],
    );
  });

  it("has no mutable exports, because the built bundles copy exported values", () => {
    assert.deepEqual(
      code.filter((path) => path.startsWith("src/") && /^export let /m.test(readProjectFile(path))),
      [],
    );
  });

  it("skips tests only through cannotRun", () => {
    const own = "test/support/missing.ts";
    assert.deepEqual(
      code.filter(
        (path) =>
          path !== own && path.startsWith("test/") && /\bt\.skip\(/.test(readProjectFile(path)),
      ),
      [],
    );
  });

  it("keeps the helpers that scripts use out of test/unit and test/e2e", () => {
    const users = code.filter((path) => /^(scripts|test\/support)\//.test(path));
    assert.deepEqual(
      users.flatMap((path) =>
        parseImports(readProjectFile(path))
          .map((specifier) => join(dirname(path), specifier))
          .filter((target) => /^test\/(unit|e2e)\//.test(target))
          .map((target) => `${path} imports ${target}`),
      ),
      [],
    );
  });

  it("documents every limit", () => {
    const limits = files.filter((path) => /^src\/.*\blimits\.ts$/.test(path));
    assert.deepEqual(
      limits.flatMap((path) => findUndocumentedLimits(path)),
      [],
    );
  });

  it("uses every limit", () => {
    const sources = code
      .filter((path) => path.startsWith("src/") && !path.endsWith("/index.ts"))
      .map((path) => [path, readProjectFile(path)] as const);
    const limits = sources.filter(([path]) => path.endsWith("/limits.ts"));
    const fileCounts = new Map<string, number>();
    for (const [, source] of sources) {
      for (const name of new Set(source.match(/\b[A-Z]\w+/g))) {
        fileCounts.set(name, (fileCounts.get(name) ?? 0) + 1);
      }
    }
    const dead = limits.flatMap(([path, text]) =>
      [...text.matchAll(/^export const (\w+)/gm)]
        .map(([, name]) => `${name}`)
        .filter((name) => (fileCounts.get(name) ?? 0) < 2)
        .map((name) => `${path}: ${name}`),
    );
    assert.deepEqual(dead, []);
  });
});

function findLines(path: string, matches: (line: string) => boolean): readonly string[] {
  return readProjectFile(path)
    .split("\n")
    .flatMap((line, at) =>
      matches(line) ? [`${path}:${at + 1}: ${line.trim().slice(0, 160)}`] : [],
    );
}

/**
 * Returns the undocumented numeric limits in a file. A comment counts if it is on the limit's line,
 * directly above the limit, or above a group of adjacent limits.
 */
function findUndocumentedLimits(path: string): readonly string[] {
  const all = readProjectFile(path).split("\n");
  let explained = false;
  return all.flatMap((line, at) => {
    const comment = /^\s*(\/\/|\/?\*)/.test(line);
    const name =
      /^export const (\w+)[^=]*=\s*[-\d(]/.exec(line)?.[1] ??
      /^ {2,4}(\w+):\s*[-\d(]/.exec(line)?.[1];
    if (comment) explained = true;
    else if (name === undefined) explained = false;
    return name === undefined || explained || line.includes("//")
      ? []
      : [`${path}:${at + 1}: ${name}`];
  });
}
