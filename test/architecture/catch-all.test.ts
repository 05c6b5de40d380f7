import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { findCatchAllBranches } from "./catch-all.ts";
import { listProjectFiles, readProjectFile } from "./files.ts";

describe("branches on a discriminated union", () => {
  it("have no catch-all branch, which would hide a new union member [slow]", () => {
    const sources = listProjectFiles().filter(
      (path) => path.startsWith("src/") && /\.tsx?$/.test(path),
    );
    const candidates = sources.filter((path) => /\b(kind|type) === "/.test(readProjectFile(path)));
    assert.deepEqual(
      candidates.flatMap((path) =>
        findCatchAllBranches(readProjectFile(path), path).map((where) => `${path}:${where}`),
      ),
      [],
    );
  });

  it("are detected when they end in a catch-all branch", () => {
    const chain = (last: string): string =>
      `if (e.kind === "a") one();\nelse if (e.kind === "b") two();\nelse ${last}`;
    assert.deepEqual(findCatchAllBranches(chain("three();")), ["1: e.kind"]);
    assert.deepEqual(findCatchAllBranches(chain("unreachable(e);")), []);
    assert.deepEqual(findCatchAllBranches(`const n = kind === "a" ? 1 : kind === "b" ? 2 : 3;`), [
      "1: kind",
    ]);
    assert.deepEqual(findCatchAllBranches(`const n = kind === "a" ? 1 : 2;`), []);
  });
});
