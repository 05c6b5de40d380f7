// Copies the unbundled packages and their dependencies to the given directory, for the image and
// release archives. Omits native sources, tests and binaries for other platforms.
import { cpSync, existsSync, readFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { EXTERNAL_PACKAGES } from "./external-packages.mjs";

const root = join(fileURLToPath(import.meta.url), "../../..");
const [target] = process.argv.slice(2);
if (target === undefined) throw new Error("Usage: image-packages.mjs FOLDER");

/** Directories and scripts that only serve to build, test or document a package. */
const UNUSED_NAMES = [
  "deps",
  "test",
  "doc",
  "bin",
  "bin.js",
  "build-test.js",
  "optional.js",
  "cnoke.cjs",
  "trampolines.cjs",
  "CMakeLists.txt",
];
const usesGlibc = process.report.getReport().header.glibcVersionRuntime !== undefined;

const { packages } = JSON.parse(readFileSync(join(root, "package-lock.json"), "utf8"));
const needed = new Set();
for (const name of EXTERNAL_PACKAGES) need(name, "");
for (const path of [...needed].sort())
  cpSync(join(root, path), join(target, path), { recursive: true, filter: isUsed });

/**
 * Adds the package, as resolved from `from`, and its dependencies. Skips packages that are not
 * installed.
 */
function need(name, from) {
  const path = found(name, from);
  if (path === undefined || needed.has(path) || !existsSync(join(root, path))) return;
  needed.add(path);
  const { dependencies, optionalDependencies } = packages[path];
  for (const inner of Object.keys({ ...dependencies, ...optionalDependencies })) need(inner, path);
}

function found(name, from) {
  for (
    let place = from;
    ;
    place = place.slice(0, Math.max(0, place.lastIndexOf("node_modules/") - 1))
  ) {
    const path = `${place === "" ? "" : `${place}/`}node_modules/${name}`;
    if (packages[path] !== undefined) return path;
    if (place === "") return undefined;
  }
}

function isUsed(path) {
  const [system, processors = ""] = basename(path).split(/-(.*)/);
  if (basename(dirname(path)) === "prebuilds")
    return system === process.platform && processors.split("+").includes(process.arch);
  if (usesGlibc && /(^|\.)musl[_.]/.test(basename(path))) return false;
  return !UNUSED_NAMES.includes(basename(path)) && !/\.(cc|hh?|inc|S|asm|def|gyp)$/.test(path);
}
