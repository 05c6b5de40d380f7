import { execFile, execFileSync } from "node:child_process";
import { existsSync } from "node:fs";
import { mkdir, mkdtemp, rename, rm } from "node:fs/promises";
import { homedir } from "node:os";
import { dirname, join } from "node:path";
import type { TestContext } from "node:test";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { cannotRun } from "./missing.ts";

/** The commits of the releases that tests run. `test/fixtures/stored` has the data of the others. */
const COMMITS = {
  "0.8.0": "5a91ea50",
  "0.9.0": "1bcb567b",
} as const;
export type OldBuild = keyof typeof COMMITS;

/** The last build of the previous release. */
export const PREVIOUS_BUILD: OldBuild = "0.9.0";
/** The oldest build whose servers can share a cluster with this one. */
export const OLDEST_PEER_BUILD: OldBuild = "0.9.0";
/** The newest build whose servers cannot. */
export const UNSUPPORTED_PEER_BUILD: OldBuild = "0.8.0";

const ROOT = dirname(dirname(dirname(fileURLToPath(import.meta.url))));
const CACHE_HOME = process.env["XDG_CACHE_HOME"] ?? join(homedir(), ".cache");
// Each Node version has a separate cache, because a build contains V8 code caches and native
// modules.
const CACHE = join(CACHE_HOME, "kvorum", "old-builds", `node-${process.versions.node}`);

const run = promisify(execFile);

/**
 * Returns the path of `bin/kvorum` of an earlier release, building it from git history on first
 * use. If the clone lacks the commit, marks the test as unable to run and returns `undefined`.
 */
export async function oldProgram(t: TestContext, build: OldBuild): Promise<string | undefined> {
  const commit = COMMITS[build];
  const directory = await buildOldRelease(build);
  if (directory !== undefined) return join(directory, "bin", "kvorum");
  cannotRun(t, `commit ${commit} in the git history, for upgrade tests (git fetch --unshallow)`);
  return undefined;
}

/**
 * Returns the directory of the built release, or `undefined` if the clone lacks the commit.
 * Concurrent callers build in separate directories, and the first atomic rename wins.
 */
export async function buildOldRelease(build: OldBuild): Promise<string | undefined> {
  const commit = COMMITS[build];
  const target = join(CACHE, commit);
  if (existsSync(target)) return target;
  if (!(await hasCommit(commit))) return undefined;
  await mkdir(CACHE, { recursive: true });
  const staging = await mkdtemp(join(CACHE, `.${commit}-`));
  try {
    const cwd = join(staging, "build");
    await mkdir(cwd);
    await extractCommit(commit, cwd);
    const env = { NODE_EXTRA_CA_CERTS: process.env["KVORUM_TEST_NPM_CA_CERTS"], ...process.env };
    await run("npm", ["ci", "--ignore-scripts", "--include=dev", "--prefer-offline"], { cwd, env });
    await run("npm", ["run", "--silent", "build"], { cwd });
    await rename(cwd, target).catch((error: unknown) => {
      if (!existsSync(target)) throw error;
    });
    return target;
  } finally {
    await rm(staging, { recursive: true, force: true });
  }
}

/** Returns the paths of a release's files in a directory. Throws if the clone lacks the commit. */
export function listOldFiles(build: OldBuild, directory: string): readonly string[] {
  return runGit("ls-tree", "--name-only", COMMITS[build], `${directory}/`).trim().split("\n");
}

/** Returns the text of a release's file. Throws if the clone lacks the commit. */
export function readOldFile(build: OldBuild, path: string): string {
  return runGit("show", `${COMMITS[build]}:${path}`);
}

function runGit(...args: readonly string[]): string {
  return execFileSync("git", args, { cwd: ROOT, encoding: "utf8" });
}

async function extractCommit(commit: string, directory: string): Promise<void> {
  const archive = join(directory, "source.tar");
  await run("git", ["archive", "--output", archive, commit], { cwd: ROOT });
  await run("tar", ["-xf", archive], { cwd: directory });
  await rm(archive);
}

function hasCommit(commit: string): Promise<boolean> {
  return run("git", ["cat-file", "-e", `${commit}^{commit}`], { cwd: ROOT }).then(
    () => true,
    () => false,
  );
}
