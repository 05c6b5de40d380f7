import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join, relative } from "node:path";
import { describe, it } from "node:test";
import { DURABILITY_CHECKS } from "../../sim/disk/durability-checks.ts";
import { loadStorageModules, type StorageModules } from "../../sim/disk/load-storage.ts";
import { ROOT } from "../../sim/sandbox/bundle.ts";

const DIRECTORIES = ["src/cluster/storage", "src/lib/platform/fs"];
/** Matches an option that requests a sync, or the callee of a sync, but no declaration. */
const SYNC =
  /\b(?<option>sync|flush): true|(?:[\w#.?]+\.|(?<!function |async |^ +)\b)f?(?:data)?sync(?:[A-Z]\w*)?(?=\()|\bf(?:data)?syncSync(?=\()/gm;

/** Returns one edited source file for each sync, so that a new sync needs a check too. */
function listMutants() {
  const paths = DIRECTORIES.flatMap((directory) =>
    readdirSync(join(ROOT, directory), { recursive: true, encoding: "utf8" })
      .filter((name) => name.endsWith(".ts"))
      .map((name) => join(ROOT, directory, name)),
  );
  return paths.sort().flatMap((path) => {
    const source = readFileSync(path, "utf8");
    return Array.from(source.matchAll(SYNC), ({ 0: code, index, groups }) => {
      const before = source.slice(0, index);
      const replacement = groups?.["option"] ? code.replace("true", "false") : "Promise.resolve";
      return {
        path,
        contents: before + replacement + source.slice(index + code.length),
        title: `${code} in ${relative(ROOT, path)}:${before.split("\n").length}`,
      };
    });
  });
}

const passing = new Set<string>();

async function findFailingCheck(modules: StorageModules): Promise<string | undefined> {
  for (const [title, check] of Object.entries(DURABILITY_CHECKS)) {
    try {
      await check(modules);
    } catch (error) {
      if (!(error instanceof assert.AssertionError)) throw error;
      // The failure counts only if the check passes with the sync in place.
      if (!passing.has(title)) await check(await loadStorageModules());
      passing.add(title);
      return `${title}: ${error.message.slice(0, 160)}`;
    }
  }
  return undefined;
}

describe("the durability checks", () => {
  const mutants = listMutants();
  assert.ok(mutants.some(({ path }) => path.endsWith("level-log.ts")));

  for (const mutant of mutants)
    it(`fail without ${mutant.title}`, async (t) => {
      const failure = await findFailingCheck(await loadStorageModules(mutant));
      assert.ok(failure, "No check needs this sync. Add one to sim/disk/durability-checks.ts");
      t.diagnostic(failure);
    });
});
