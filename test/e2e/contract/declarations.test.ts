// Compiles the typed tests and examples of earlier releases against this build's declarations.
import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { copyFileSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { before, describe, it, type TestContext } from "node:test";
import { listImportedModules } from "../../../scripts/test/contract/selection.ts";
import { ROOT } from "../../architecture/files.ts";
import { extractOldRelease, type OldBuild, PREVIOUS_BUILD } from "../../support/old-builds.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";

const ENTRY_POINTS = ["src/index.ts", "src/client.ts"];
/** A test that uses these mixes the release's private classes with the public ones of this build. */
const PRIVATE_MODULES = /^src\/(api\/client|cli|daemon\/embed)\//;
/** Lists every member of the client, so it would fail for each new one. */
const EXHAUSTIVE_TEST = "test/unit/daemon/embed/objects.test.ts";
const COMPILER = join(ROOT, "node_modules/typescript-7/bin/tsc");

/** Returns a copy of a release whose entry points export this build's declarations. */
async function prepareRelease(t: TestContext, build: OldBuild): Promise<string> {
  const tree = createTempDirectory("declarations");
  t.after(() => removeDirectory(tree));
  await extractOldRelease(build, tree);
  symlinkSync(join(ROOT, "node_modules"), join(tree, "node_modules"));
  const declarations = JSON.stringify(join(ROOT, "dist/types/index.js"));
  for (const path of ENTRY_POINTS)
    writeFileSync(join(tree, path), `export * from ${declarations};`);
  return tree;
}

/** Lists the examples, fixtures and tests that use the library only through its entry points. */
function listPrograms(tree: string): string[] {
  const listFiles = (directory: string): string[] =>
    readdirSync(join(tree, directory), { recursive: true, encoding: "utf8" })
      .filter((name) => name.endsWith(".ts"))
      .map((name) => `${directory}/${name}`);
  const tests = listFiles("test").filter((file) => {
    if (file.startsWith("test/fixtures/library/")) return true;
    const modules = listImportedModules(tree, file);
    const isPrivate = modules.some((path) => PRIVATE_MODULES.test(path));
    return (
      !isPrivate && file !== EXHAUSTIVE_TEST && modules.some((path) => ENTRY_POINTS.includes(path))
    );
  });
  assert.notEqual(tests.length, 0);
  return [...listFiles("examples"), ...tests];
}

/** Compiles files with the release's own options, and returns the errors. */
function compile(tree: string, files: readonly string[]): string {
  const { compilerOptions } = JSON.parse(readFileSync(join(tree, "tsconfig.json"), "utf8"));
  const config = { compilerOptions: { ...compilerOptions, noEmit: true }, files };
  writeFileSync(join(tree, "programs.json"), JSON.stringify(config));
  const options = { cwd: tree, encoding: "utf8" } as const;
  const result = spawnSync(process.execPath, [COMPILER, "--project", "programs.json"], options);
  return result.status === 0 ? "" : `status ${result.status}\n${result.stdout}${result.stderr}`;
}

describe("the library's declarations", { timeout: 900_000 }, () => {
  before(
    () => void execFileSync(process.execPath, [join(ROOT, "scripts/build/library-types.mjs")]),
  );

  it("compile the previous release's tests and examples", async (t) => {
    const tree = await prepareRelease(t, PREVIOUS_BUILD);
    assert.equal(compile(tree, listPrograms(tree)), "");
  });

  it("compile the programs of 0.6.0 that select its types", async (t) => {
    const tree = await prepareRelease(t, "format-11");
    copyFileSync(join(ROOT, "test/fixtures/library/programs-0.6.0.ts"), join(tree, "program.ts"));
    writeFileSync(join(tree, "kvorum.d.ts"), 'interface KvorumTypes { release: "0.6.0" }');
    assert.equal(compile(tree, ["kvorum.d.ts", "program.ts", ...listPrograms(tree)]), "");
  });
});
