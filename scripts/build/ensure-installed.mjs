// Prepares a checkout to run: installs packages that are missing or differ from the lock file, and
// rebuilds dist if it is stale. Uses only Node built-ins, since nothing may be installed yet.
// Concurrent runs are serialized by a lock. `--no-build` only installs the packages.
// `--minimal` accepts a build that has only what the command line needs.
// `--allow-windows` is for the client package, which is the only part that works there.
import { spawnSync } from "node:child_process";
import {
  existsSync,
  linkSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { exitOnWindows, getNpmCommand } from "./portability.mjs";

const root = join(fileURLToPath(import.meta.url), "../../..");
/** Written by each build. The build is current if this file is newer than every source. */
const stamp = join(root, "dist", ".built");

/** Lock file containing the holder's PID. Stored in dist because an install clears node_modules. */
const lock = join(root, "dist", ".preparing");
const POLL_INTERVAL_MS = 200;

const needsBuild = !process.argv.includes("--no-build");
const acceptsMinimal = process.argv.includes("--minimal");

if (!process.argv.includes("--allow-windows")) exitOnWindows();
checkNode();
if (!packagesMatch() || (needsBuild && !buildIsFresh())) {
  takeLock();
  process.on("exit", () => rmSync(lock, { force: true }));
  prepare();
}

/**
 * Installs the packages and builds dist. Checks first that this is still necessary, because another
 * process may have done it in the meantime.
 */
function prepare() {
  if (!packagesMatch()) {
    say("installing packages (npm ci), once");
    run(...getNpmCommand(["ci", "--include=dev", "--no-audit"]), { KVORUM_INSTALL_ONLY: "1" });
  }
  if (needsBuild && !buildIsFresh()) {
    say("building");
    const options = acceptsMinimal ? ["--minimal"] : [];
    run(process.execPath, [join("scripts", "build", "main.mjs"), ...options]);
  }
}

function takeLock() {
  mkdirSync(dirname(lock), { recursive: true });
  const mine = `${lock}.${process.pid}`;
  writeFileSync(mine, String(process.pid));
  try {
    for (let reported = false; !linked(mine, lock); reported = true) {
      if (!holderLives()) rmSync(lock, { force: true });
      else if (!reported) say("another process installs or builds here: waiting for it");
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, POLL_INTERVAL_MS);
    }
  } finally {
    rmSync(mine, { force: true });
  }
}

/**
 * Creates a hard link, and returns false if the target exists. Linking creates the lock file
 * atomically, with the PID already written.
 */
function linked(from, to) {
  try {
    linkSync(from, to);
    return true;
  } catch (error) {
    if (error.code === "EEXIST") return false;
    throw error;
  }
}

/** Returns false if the lock holder has died or the lock was just released. */
function holderLives() {
  try {
    return process.kill(Number(readFileSync(lock, "utf8")), 0);
  } catch (error) {
    return error.code === "EPERM";
  }
}

function checkNode() {
  const [major = 0, minor = 0] = process.versions.node.split(".").map(Number);
  if (major > 20 || (major === 20 && minor >= 19)) return;
  say(`needs Node 20.19 or newer, this is ${process.versions.node}`);
  process.exit(1);
}

/** Checks that the installed packages match the lock file. Optional packages may be absent. */
function packagesMatch() {
  const noted = readJson(join(root, "node_modules", ".package-lock.json"));
  const requested = readJson(join(root, "package-lock.json"));
  if (noted === undefined || requested === undefined) return false;
  return Object.entries(requested.packages).every(([path, wanted]) => {
    if (path === "") return true;
    const there = noted.packages[path];
    if (there === undefined) return wanted.optional === true;
    return there.version === wanted.version && existsSync(join(root, path, "package.json"));
  });
}

/** Reports whether the build is newer than every file that can be one of its inputs. */
function buildIsFresh() {
  if (!existsSync(join(root, "dist", "main.cjs")) || !existsSync(stamp)) return false;
  const isComplete = readFileSync(stamp, "utf8").split("\n").includes("index.js");
  if (!isComplete && !acceptsMinimal) return false;
  const builtAt = statSync(stamp).mtimeMs;
  const manifests = ["package.json", "package-lock.json"].map((name) => join(root, name));
  const sources = ["bin", "scripts", "src"].flatMap((name) => listTree(join(root, name)));
  return [...manifests, ...sources].every((path) => lstatSync(path).mtimeMs <= builtAt);
}

/** Lists files and directories. A directory's mtime changes when a file in it is deleted. */
function listTree(directory) {
  const paths = readdirSync(directory, { withFileTypes: true }).flatMap((entry) => {
    const path = join(directory, entry.name);
    return entry.isDirectory() ? listTree(path) : [path];
  });
  return [directory, ...paths];
}

function readJson(path) {
  if (!existsSync(path)) return undefined;
  try {
    return JSON.parse(readFileSync(path, "utf8"));
  } catch {
    return undefined; // Treat a partially written file as missing, which triggers a reinstall.
  }
}

function run(command, args, variables = {}) {
  const env = { ...process.env, ...variables };
  const { status, error } = spawnSync(command, args, { cwd: root, env, stdio: ["ignore", 2, 2] });
  if (status === 0) return;
  say(`"${command} ${args.join(" ")}" failed${error === undefined ? "" : `: ${error.message}`}`);
  process.exit(1);
}

function say(text) {
  process.stderr.write(`kvorum: ${text}\n`);
}
