import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { listProjectFiles, readProjectFile } from "./files.ts";

/** The rule that a bug must stop the process does not apply to the UI, which runs in a browser. */
const FILES = listProjectFiles().filter(
  (path) => path.startsWith("src/") && path.endsWith(".ts") && !path.startsWith("src/ui/"),
);

describe("rejection handlers that log and continue", () => {
  it("rethrow bugs so that they stop the process", () => {
    assert.deepEqual(
      FILES.flatMap((path) =>
        findSwallowingHandlers(readProjectFile(path)).map((handler) => `${path}: ${handler}`),
      ),
      [],
    );
  });

  it("are reported if they catch a BugError without stopping the process", () => {
    const [first, second] = [
      "task.catch((error: unknown) => logger.warn(getErrorMessage(error)));",
      "task.catch((error: unknown) => { crashOnBug(error); log.warn(); });",
    ];
    assert.deepEqual(
      [findSwallowingHandlers(first).length, findSwallowingHandlers(second).length],
      [1, 0],
    );
  });
});

/** Returns the beginning of each `.catch` handler that logs an error without rethrowing bugs. */
function findSwallowingHandlers(source: string): readonly string[] {
  return [...source.matchAll(/\.catch\(/g)]
    .map(({ index }) => readArgument(source, index + ".catch(".length))
    .filter(
      (handler) =>
        /\blog(?:ger)?\.(debug|info|warn|error)\(/.test(handler) &&
        !/\bcrashOnBug\(|\bthrow error\b/.test(handler),
    )
    .map((handler) => handler.slice(0, 100));
}

/** Returns the source text from `from` up to the matching closing parenthesis. */
function readArgument(source: string, from: number): string {
  let depth = 1;
  for (let at = from; at < source.length; at++) {
    if (source[at] === "(") depth++;
    else if (source[at] === ")" && --depth === 0) return source.slice(from, at);
  }
  return source.slice(from);
}
