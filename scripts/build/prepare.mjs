// Builds dist/, including type declarations and the man page. npm runs this script after an install
// in a checkout, before packing, and when installing from a git URL.
//
// If the build tools are missing because of --omit=dev, they are installed temporarily.
import { spawnSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { exitOnWindows } from "./portability.mjs";

// `ensure-installed.mjs` builds only what its command needs, which excludes types and the man page.
if (process.env.KVORUM_INSTALL_ONLY) process.exit(0);

// An install in a checkout must succeed, because the client package needs the build tools.
const isCheckoutInstall =
  ["ci", "install"].includes(process.env.npm_command) && !process.env._PACOTE_NO_PREPARE_;
exitOnWindows(isCheckoutInstall ? 0 : 1);

const root = join(fileURLToPath(import.meta.url), "../../..");
const { devDependencies } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
// A global install from git is broken in npm 7 to 11: npm creates a link to a directory and then
// deletes that directory. Detect this case and exit with instructions for a workaround.
const gitUrl = process.env._PACOTE_NO_PREPARE_?.split("\n").at(-1);
if (gitUrl && process.env.npm_config_global === "true") {
  process.stderr.write(
    `kvorum: npm cannot install from git with -g what has to be built first. Do it in two steps:\n\n    npm install -g "$(npm pack --silent '${gitUrl}')"\n\n`,
  );
  process.exit(1);
}

const complete = Object.keys(devDependencies).every((name) =>
  existsSync(join(root, "node_modules", name)),
);

if (!complete) run("npm", "ci", "--ignore-scripts", "--include=dev");
await import("./main.mjs");
await import("./library-types.mjs");
run(process.execPath, "--import", "tsx", join("scripts", "build", "man-page.ts"));
if (!complete && process.env.npm_config_omit?.includes("dev"))
  run("npm", "prune", "--ignore-scripts", "--omit=dev");

function run(program, ...args) {
  const { npm_config_omit: _, ...env } = process.env; // Do not inherit the outer npm's --omit.
  const { status, error } = spawnSync(program, args, { cwd: root, env, stdio: ["ignore", 2, 2] });
  if (status === 0) return;
  process.stderr.write(
    `kvorum: "${program} ${args.join(" ")}" failed${error === undefined ? "" : `: ${error.message}`}\n`,
  );
  process.exit(1);
}
