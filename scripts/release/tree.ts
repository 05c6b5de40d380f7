import { execFileSync } from "node:child_process";
import {
  chmodSync,
  copyFileSync,
  existsSync,
  lstatSync,
  lutimesSync,
  mkdirSync,
  readdirSync,
  writeFileSync,
} from "node:fs";
import { dirname, join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import {
  buildBashCompletion,
  buildFishCompletion,
  buildZshCompletion,
} from "../../src/cli/completion/scripts.ts";

export const ROOT = dirname(dirname(dirname(fileURLToPath(import.meta.url))));
export const UNITS = ["kvorum.service", "kvorum-tasks.service"];
/** The Node executable that a release contains. */
export const RUNTIME = process.env["KVORUM_RELEASE_NODE"] || process.execPath;
const FILE = 0o644;
const PROGRAM = 0o755;

/**
 * Installs a relocatable copy of the program: the npm package, its dependencies and Node.
 */
export function putProgram(directory: string): void {
  if (execFileSync(RUNTIME, ["-p", "process.config.variables.node_shared"]).includes("true"))
    throw new Error(`${RUNTIME} needs libnode.so; set KVORUM_RELEASE_NODE to an official Node`);
  const listed = execFileSync("npm", ["pack", "--dry-run", "--json", "--ignore-scripts"], {
    cwd: ROOT,
    encoding: "utf8",
  });
  const [{ files }] = JSON.parse(listed) as readonly [
    { readonly files: readonly { readonly path: string }[] },
  ];
  for (const { path } of files) put(join(directory, path), join(ROOT, path));
  execFileSync(process.execPath, [join(ROOT, "scripts/image-packages.mjs"), directory]);
  for (const path of listFilesRecursively(join(directory, "node_modules")))
    chmodSync(join(directory, "node_modules", path), FILE);
  for (const name of listFilesRecursively(join(ROOT, "packaging/libexec")))
    put(join(directory, "libexec", name), join(ROOT, "packaging/libexec", name));
  put(join(directory, "runtime/node"), RUNTIME);
  put(join(directory, "runtime/LICENSE"), nodeLicence());
}

/** Installs the man page, shell completions and alert rules in a `share` directory. */
export function putShare(directory: string, { zsh }: { readonly zsh: string }): void {
  put(join(directory, "man/man1/kvorum.1"), join(ROOT, "dist/kvorum.1"));
  for (const name of ["alerts.yml", "dashboard.json"])
    put(join(directory, "kvorum", name), join(ROOT, "packaging/prometheus", name));
  putText(join(directory, "bash-completion/completions/kvorum"), buildBashCompletion("kvorum"));
  putText(join(directory, zsh, "_kvorum"), buildZshCompletion("kvorum"));
  putText(join(directory, "fish/vendor_completions.d/kvorum.fish"), buildFishCompletion("kvorum"));
}

export function put(to: string, from: string): void {
  mkdirSync(dirname(to), { recursive: true });
  copyFileSync(from, to);
}

export function putText(to: string, text: string | Uint8Array): void {
  mkdirSync(dirname(to), { recursive: true });
  writeFileSync(to, text);
}

/** Normalizes times and modes recursively, so that archives are reproducible. */
export function normalizeMetadata(path: string, time: number): void {
  const stat = lstatSync(path);
  if (stat.isDirectory())
    for (const name of readdirSync(path)) normalizeMetadata(join(path, name), time);
  if (!stat.isSymbolicLink())
    chmodSync(path, stat.isDirectory() || (stat.mode & 0o100) !== 0 ? PROGRAM : FILE);
  lutimesSync(path, time, time);
}

/**
 * Returns the release timestamp in Unix seconds: `SOURCE_DATE_EPOCH` if set, otherwise the time of
 * the last commit.
 */
export function releaseTime(): number {
  const input = process.env["SOURCE_DATE_EPOCH"];
  if (input !== undefined && /^\d+$/.test(input)) return Number(input);
  return Number(
    execFileSync("git", ["log", "-1", "--format=%ct"], { cwd: ROOT, encoding: "utf8" }),
  );
}

function nodeLicence(): string {
  const beside = resolve(dirname(RUNTIME), "..");
  const found = [
    "LICENSE",
    "share/doc/node/LICENSE",
    "share/doc/nodejs/LICENSE",
    "share/doc/nodejs/copyright",
  ]
    .map((name) => join(beside, name))
    .find(existsSync);
  if (found === undefined)
    throw new Error(
      `Node's license must be included in the release, but was not found in ${beside}`,
    );
  return found;
}

/** Returns the sorted relative paths of all files in a directory tree. */
export function listFilesRecursively(directory: string): readonly string[] {
  const paths = readdirSync(directory, { recursive: true, encoding: "utf8" });
  return paths.filter((path) => lstatSync(join(directory, path)).isFile()).sort();
}
