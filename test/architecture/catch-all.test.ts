import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { catchAllBranches } from "./catch-all.ts";
import { projectFiles, textOf } from "./files.ts";

describe("branches on the kind of something", () => {
  it("are exhaustive: the last one does not take whatever the union gets later", () => {
    const sources = projectFiles().filter((path) => path.startsWith("src/") && path.endsWith(".ts"));
    const asked = sources.filter((path) => /\b(kind|type) === "/.test(textOf(path)));
    assert.deepEqual(
      asked.flatMap((path) => catchAllBranches(textOf(path)).map((where) => `${path}:${where}`)),
      [],
    );
  });

  it("are told when they are not", () => {
    const chain = (last: string): string => `if (e.kind === "a") one();\nelse if (e.kind === "b") two();\nelse ${last}`;
    assert.deepEqual(catchAllBranches(chain("three();")), ["1: e.kind"]);
    assert.deepEqual(catchAllBranches(chain("unreachable(e);")), []);
    assert.deepEqual(catchAllBranches(`const n = kind === "a" ? 1 : kind === "b" ? 2 : 3;`), ["1: kind"]);
    assert.deepEqual(catchAllBranches(`const n = kind === "a" ? 1 : 2;`), []);
  });
});
