import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import { projectFiles, ROOT, textOf } from "./files.ts";
import { ALLOWED_IMPORTS } from "./modules.ts";

const files = projectFiles();
const code = files.filter((path) => /\.(ts|mjs)$/.test(path) && !path.endsWith(".golden.ts"));

describe("the house", () => {
  it("has a page about itself in every room", () => {
    const built = Object.keys(ALLOWED_IMPORTS).filter((room) => room !== "lib/template" && files.some((path) => path.startsWith(`src/${room}/`)));
    assert.deepEqual(
      built.filter((room) => !existsSync(join(ROOT, "src", room, "README.md"))),
      [],
    );
  });

  it("has nothing put off and no test left out", () => {
    // Written in halves, so that this file does not find itself.
    const putOff = new RegExp(`\\b(${["TO" + "DO", "FIX" + "ME", "HA" + "CK", "X" + "XX"].join("|")})\\b`);
    const leftOut = /\b(?:it|test|describe)\.(?:only|skip|todo)\b|[{,]\s*(?:only|skip|todo):/;
    assert.deepEqual(
      code.flatMap((path) => where(path, (line) => putOff.test(line) || (path.startsWith("test/") && leftOut.test(line)))),
      [],
    );
  });

  it("changes nothing that it has exported: the built parts of the program pass on values", () => {
    assert.deepEqual(
      code.filter((path) => path.startsWith("src/") && /^export let /m.test(textOf(path))),
      [],
    );
  });

  it("leaves a test out in one place only, the one that says so loudly", () => {
    const own = "test/support/missing.ts";
    assert.deepEqual(
      code.filter((path) => path !== own && path.startsWith("test/") && /\bt\.skip\(/.test(textOf(path))),
      [],
    );
  });

  it("explains every limit", () => {
    const limits = files.filter((path) => /^src\/.*\blimits\.ts$/.test(path));
    assert.deepEqual(
      limits.flatMap((path) => unexplained(path)),
      [],
    );
  });

  it("applies every limit", () => {
    const sources = code.filter((path) => path.startsWith("src/") && !path.endsWith("/index.ts")).map((path) => [path, textOf(path)] as const);
    const limits = sources.filter(([path]) => path.endsWith("/limits.ts"));
    const dead = limits.flatMap(([path, text]) =>
      [...text.matchAll(/^export const (\w+)/gm)]
        .map(([, name]) => `${name}`)
        .filter((name) => !sources.some(([other, source]) => other !== path && new RegExp(`\\b${name}\\b`).test(source)))
        .map((name) => `${path}: ${name}`),
    );
    assert.deepEqual(dead, []);
  });
});

function where(path: string, matches: (line: string) => boolean): readonly string[] {
  return textOf(path)
    .split("\n")
    .flatMap((line, at) => (matches(line) ? [`${path}:${at + 1}: ${line.trim().slice(0, 160)}`] : []));
}

/** Numbers of a limits file that no comment speaks of: neither on the line, nor above it, nor above the lines it stands together with. */
function unexplained(path: string): readonly string[] {
  const all = textOf(path).split("\n");
  let explained = false;
  return all.flatMap((line, at) => {
    const comment = /^\s*(\/\/|\/?\*)/.test(line);
    const name = /^export const (\w+)[^=]*=\s*[-\d(]/.exec(line)?.[1] ?? /^ {2,4}(\w+):\s*[-\d(]/.exec(line)?.[1];
    if (comment) explained = true;
    else if (name === undefined) explained = false;
    return name === undefined || explained || line.includes("//") ? [] : [`${path}:${at + 1}: ${name}`];
  });
}
