import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { AREAS, findArea } from "../../scripts/mutate/areas.ts";
import { listProjectFiles } from "./files.ts";

const REQUIRED_FILES = {
  "consensus and storage": /^src\/cluster\/(raft|storage)\//,
  "the transport and utilities": /^src\/(cluster\/rpc|lib\/util)\//,
  recovery: /^src\/daemon\/recovery\//,
  "the write path": /^src\/server\/([^/]+$|(access|endpoints|locks|quota|state|writes)\/)/,
};

describe("the areas of the mutation tests", () => {
  const files = listProjectFiles().filter((file) => file.endsWith(".ts"));

  for (const [subject, pattern] of Object.entries(REQUIRED_FILES))
    it(`include every file of ${subject}`, () => {
      const required = files.filter((file) => pattern.test(file));
      assert.notEqual(required.length, 0);
      assert.deepEqual(
        required.filter((file) => findArea(file) === undefined),
        [],
      );
    });

  it("assign a new file by its deepest directory", () => {
    const directories = ["cluster/raft/new", "cluster/raft/core", "server", "server/new"];
    assert.deepEqual(
      directories.map((directory) => findArea(`src/${directory}/new.ts`)?.name),
      ["raft-driver", "raft", "server", undefined],
    );
  });

  it("name only directories and tests that exist", () => {
    const prefixes = AREAS.flatMap(({ sources, tests }) => [
      ...sources.map((source) => `src/${source.replace("*", "")}`),
      ...tests.map((test) => `test/unit/${test}`),
    ]);
    assert.deepEqual(
      prefixes.filter((prefix) => !files.some((file) => file.startsWith(prefix))),
      [],
    );
  });
});
