import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { projectFiles, textOf } from "./files.ts";

/** Browsers have no process to stop. */
const FILES = projectFiles().filter((path) => path.startsWith("src/") && path.endsWith(".ts") && !path.startsWith("src/ui/"));

describe("whoever logs an error and goes on", () => {
  it("lets a fault in Kvorum itself stop the process: by `inBackground`, or by `passBugs` first", () => {
    assert.deepEqual(
      FILES.flatMap((path) => swallowing(textOf(path)).map((handler) => `${path}: ${handler}`)),
      [],
    );
  });

  it("is told when it does not", () => {
    const [first, second] = [
      "task.catch((error: unknown) => logger.warn(messageOf(error)));",
      "task.catch((error: unknown) => { passBugs(error); log.warn(); });",
    ];
    assert.deepEqual([swallowing(first).length, swallowing(second).length], [1, 0]);
  });
});

/** Handlers of rejected promises that log without looking what it was, each by its beginning. */
function swallowing(source: string): readonly string[] {
  return [...source.matchAll(/\.catch\(/g)]
    .map(({ index }) => argumentAt(source, index + ".catch(".length))
    .filter((handler) => /\blog(?:ger)?\.(debug|info|warn|error)\(/.test(handler) && !/\bpassBugs\(|\bthrow error\b/.test(handler))
    .map((handler) => handler.slice(0, 100));
}

/** What stands between the brackets that have just been opened. */
function argumentAt(source: string, from: number): string {
  let depth = 1;
  for (let at = from; at < source.length; at++) {
    if (source[at] === "(") depth++;
    else if (source[at] === ")" && --depth === 0) return source.slice(from, at);
  }
  return source.slice(from);
}
