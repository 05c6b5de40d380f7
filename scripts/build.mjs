// Builds dist/ with esbuild. main.cjs is the command line: one CommonJS bundle, loaded with a V8
// code cache. index.js is the library: ES modules. Both inline all packages except the external
// ones. `npm run types` checks the types.
//
// A build is safe for running processes: file names contain a content hash, the entry points are
// replaced last and atomically, and the files of the previous build are retained.
import { execFileSync } from "node:child_process";
import { existsSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";
import { EXTERNAL_PACKAGES } from "./external-packages.mjs";
import { noticesOf } from "./notices.mjs";
import { putFile } from "./put-file.mjs";
import { buildUi } from "./ui.mjs";

const root = dirname(dirname(fileURLToPath(import.meta.url)));
const dist = join(root, "dist");
/**
 * Names of the files of the last build, a line each; younger than every source as long as nothing
 * changed: `ensure-installed.mjs` looks at it.
 */
const STAMP = ".built";
/** Loads the bundle of the command line. */
const LOADER = "load.cjs";
/** Licences of what is built in. */
const NOTICES = "licenses.txt";
/** Made by `types.mjs`, `man-page.ts` and `ui.mjs`. */
const OTHERS = ["types", "kvorum.1", "ui"];
/** Tells npm what in dist/ is not for the package. */
const IGNORE = ".npmignore";

const options = {
  absWorkingDir: root,
  outdir: "dist",
  bundle: true,
  platform: "node",
  target: "node20",
  sourcemap: true,
  sourcesContent: false,
  external: EXTERNAL_PACKAGES,
  logLevel: "warning",
  metafile: true,
  write: false,
};
const [cli, library] = await Promise.all([
  build({
    ...options,
    entryPoints: { cli: "src/cli/main.ts" },
    // V8 validates a code cache by the source's length only, so a name must never be reused.
    entryNames: "[name]-[hash]",
    outExtension: { ".js": ".cjs" },
    format: "cjs",
    // Drops the comments: one character outside Latin-1 would double the memory of the source.
    minifyWhitespace: true,
    lineLimit: 120,
    supported: { "dynamic-import": false },
    define: { "import.meta.url": "__url" },
    banner: {
      js: '"use strict"; const __url = require("node:url").pathToFileURL(__filename).href;',
    },
  }),
  build({
    ...options,
    entryPoints: { index: "src/index.ts" },
    format: "esm",
    splitting: true,
    // Inlined CommonJS packages call `require`.
    banner: {
      js: 'import { createRequire as __createRequire } from "node:module"; const require = __createRequire(import.meta.url);',
    },
  }),
]);

const before = existsSync(join(dist, STAMP))
  ? readFileSync(join(dist, STAMP), "utf8").split("\n")
  : [];
const made = [];
function put(name, contents) {
  putFile(join(dist, name), contents);
  made.push(name);
}
const files = new Map(
  [...cli.outputFiles, ...library.outputFiles].map(({ path, contents }) => [
    basename(path),
    contents,
  ]),
);
for (const [name, contents] of files) if (name !== "index.js") put(name, contents);
const cliBundle = made.find((name) => name.endsWith(".cjs"));
put(LOADER, readFileSync(join(root, "scripts", LOADER)));
made.push(writeCodeCache(cliBundle));
put("main.cjs", `module.exports = require("./${LOADER}").load("${cliBundle}").exports;\n`);
put("index.js", files.get("index.js"));
const inputs = Object.keys({ ...cli.metafile.inputs, ...library.metafile.inputs });
putFile(join(dist, NOTICES), noticesOf(root, [...inputs, ...(await buildUi(root))]));
putFile(
  join(dist, IGNORE),
  ["*.map", ".*", ...before.filter((name) => !made.includes(name))].join("\n"),
);
putFile(join(dist, STAMP), made.join("\n"));
const kept = new Set([...made, ...before, STAMP, NOTICES, ...OTHERS]);
for (const name of readdirSync(dist))
  if (!kept.has(name) && !name.startsWith("."))
    rmSync(join(dist, name), { recursive: true, force: true });

/** Writes the V8 code cache of a bundle, and returns its file name. */
function writeCodeCache(bundle) {
  const reproducible = ["--hash-seed=1", "--min-semi-space-size=64", "--max-semi-space-size=64"];
  execFileSync(process.execPath, [...reproducible, join(root, "scripts", "compile.mjs"), bundle]);
  return `${bundle}.v8`;
}
