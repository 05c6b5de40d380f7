import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it, type TestContext } from "node:test";
import { type EditedFile, loadEditedModule } from "../../support/edited-module.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { DURABILITY_CHECKS } from "../disk/durability-checks.ts";
import { loadStorageModules, type StorageModules } from "../disk/load-storage.ts";
import { ROOT } from "../sandbox/bundle.ts";
import { type SyncChecks, SyncTracker } from "./syncs/sync-tracker.ts";

const SOURCES = join(ROOT, "src");
/** The store's own files, which are checked on simulated disks. Other code gets real files. */
const STORAGE = /^(cluster\/storage|lib\/platform\/fs)\//;
const VOLUMES = /^workloads\/agent\/archive\//;
const BACKUPS = /^daemon\/backup\//;
/** Calls that look like a sync, but make nothing durable. */
const LOOKALIKES = [
  // These fetch the unlock key.
  "this.sync in workloads/daemon/autolock.ts",
  "this.#autolock?.sync in workloads/daemon/swarm-node.ts",
  // This probes whether standard error is on a failing disk.
  "fsyncSync in lib/platform/system-calls.ts",
];
/** Matches an option that requests a sync, or the callee of a sync, but no declaration. */
const SYNC =
  /\b(?<option>sync|flush): true|(?:[\w#.?]+\.#?|(?<!function |async |int |#)\b)f?(?:data)?sync(?:fs|[A-Z]\w*)?(?=\((?![^()]*\): ))|\bf(?:data)?syncSync(?=\()/gm;
/** Matches the same, except for names such as `syncPeers`, which elsewhere mean "reconcile". */
const PLAIN_SYNC =
  /\b(?<option>sync|flush): true|[\w#.?]+\.(?:data)?sync(?=\(\))|(?:\w+\.)?\b(?:f(?:data)?sync(?:Sync)?|sync(?:fs|Path|Tree|Directory|FileSystem))(?=\()/g;

/** Returns one edited source file for each sync, so that a new sync needs a check too. */
function listMutants() {
  const names = readdirSync(SOURCES, { recursive: true, encoding: "utf8" });
  const files = names.filter((name) => /\.(ts|mjs|cjs)$/.test(name));
  return files.sort().flatMap((file) => {
    const path = join(SOURCES, file);
    const source = readFileSync(path, "utf8");
    const pattern = [STORAGE, VOLUMES, BACKUPS].some((area) => area.test(file)) ? SYNC : PLAIN_SYNC;
    const matches = [...source.matchAll(pattern)].filter(
      ([code]) => !LOOKALIKES.includes(`${code} in ${file}`),
    );
    return matches.map(({ 0: code, index, groups }) => {
      const before = source.slice(0, index);
      const replacement = groups?.["option"] ? code.replace("true", "false") : "Promise.resolve";
      return {
        file,
        path,
        contents: before + replacement + source.slice(index + code.length),
        title: `${code} in ${file}:${before.split("\n").length}`,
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

function findChecksFile(file: string): string {
  if (VOLUMES.test(file)) return "volume-checks.ts";
  return file.startsWith("cli/consul/") ? "command-checks.ts" : "file-checks.ts";
}

/** Returns a function that runs the check of a source file on real files. */
async function loadFileCheck(t: TestContext, file: string, edited?: EditedFile) {
  const name = findChecksFile(file);
  const entry = join(import.meta.dirname, "syncs", name);
  const { CHECKS } = await loadEditedModule<{ CHECKS: SyncChecks }>(entry, edited);
  const [, check] = Object.entries(CHECKS).find(([prefix]) => file.startsWith(prefix)) ?? [];
  assert.ok(check, `No check covers the syncs of ${file}. Add one to syncs/${name}`);
  const directory = createTempDirectory("syncs");
  t.after(() => removeDirectory(directory));
  return async (): Promise<void> => {
    const tracker = await SyncTracker.start(t);
    await check(directory, tracker, t);
    // The tracker also sees tsx, which renames the files of its cache.
    const earlyRenames = tracker.earlyRenames.filter((path) => path.startsWith(directory));
    assert.deepEqual(earlyRenames, []);
  };
}

describe("the durability checks", () => {
  const mutants = listMutants();
  assert.ok(mutants.some(({ path }) => path.endsWith("level-log.ts")));

  for (const mutant of mutants.filter(({ file }) => STORAGE.test(file)))
    it(`fail without ${mutant.title}`, async (t) => {
      const failure = await findFailingCheck(await loadStorageModules(mutant));
      assert.ok(failure, "No check needs this sync. Add one to sim/disk/durability-checks.ts");
      t.diagnostic(failure);
    });

  const others = mutants.filter(({ file }) => !STORAGE.test(file));
  for (const file of new Set(others.map((mutant) => mutant.file)))
    it(`pass with all syncs of ${file}`, async (t) => (await loadFileCheck(t, file))());
  for (const mutant of others)
    it(`fail without ${mutant.title}`, async (t) => {
      await assert.rejects(await loadFileCheck(t, mutant.file, mutant), assert.AssertionError);
    });
});
