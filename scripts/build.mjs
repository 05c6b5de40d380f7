// Builds dist/: all of src/ and its packages as a few files, since a Node that looks up five hundred modules one by one spends most of an agent's start
// on it. main.cjs is the command line, index.js what other programs import; commands stay files of their own and are read when they are asked for. Beside each
// part is what V8 makes of it (`compile.mjs`), so that this Node need not compile it again.
// The dependencies in package.json, which have native parts, are left as packages; everything else is built in. Types are checked by `npm run types`.
//
// A process that runs meanwhile is not hurt: file names carry a hash of what is in them, the entries are replaced last and in one step each, and what
// the build before this one made stays for those that began with it and may still read a part of it.
import { execFileSync } from "node:child_process";
import { existsSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";
import { EXTERNAL_PACKAGES } from "./external-packages.mjs";
import { noticesOf } from "./notices.mjs";
import { putFile } from "./put-file.mjs";
import { entryOf, HEAD, partName, scriptOf } from "./scripts.mjs";
import { buildUi } from "./ui.mjs";

const root = dirname(dirname(fileURLToPath(import.meta.url)));
const dist = join(root, "dist");
const ENTRIES = { main: "src/cli/main.ts", index: "src/index.ts" };
/** Names of the files of the last build, a line each; younger than every source as long as nothing changed: `ensure-installed.mjs` looks at it. */
const STAMP = ".built";
/** Runs the parts. */
const LOADER = "load.cjs";
/** Licences of what is built in. */
const NOTICES = "licenses.txt";
/** Made by `types.mjs`, `man-page.ts` and `ui.mjs`. */
const OTHERS = ["types", "kvorum.1", "ui"];
/** Tells npm what in dist/ is not for the package. */
const IGNORE = ".npmignore";

const packages = EXTERNAL_PACKAGES;
const { outputFiles, metafile } = await build({
  absWorkingDir: root,
  entryPoints: ENTRIES,
  outdir: "dist",
  entryNames: "[name]-[hash]", // V8 compares no more than the length of a text with what it compiled, so no part changes under its name
  bundle: true,
  splitting: true,
  format: "esm",
  platform: "node",
  target: "node20",
  sourcemap: true,
  sourcesContent: false,
  external: packages,
  banner: { js: HEAD },
  define: { "import.meta.url": "__url" },
  logLevel: "warning",
  metafile: true,
  write: false,
});

const before = existsSync(join(dist, STAMP)) ? readFileSync(join(dist, STAMP), "utf8").split("\n") : [];
const made = [];
function put(name, contents) {
  putFile(join(dist, name), contents);
  made.push(name);
}
for (const { path, text } of outputFiles) {
  const name = basename(path);
  if (name.endsWith(".map")) put(name, text);
  else put(partName(`./${name}`), scriptOf(text, packages));
}
const parts = made.filter((name) => name.endsWith(".cjs"));
put(LOADER, readFileSync(join(root, "scripts", LOADER)));
made.push(...compile(parts));
for (const [name, source] of Object.entries(ENTRIES)) {
  const [path, { exports }] = Object.entries(metafile.outputs).find(([, { entryPoint }]) => entryPoint === source);
  const part = partName(`./${basename(path)}`);
  if (name === "main") put("main.cjs", `module.exports = require("./${LOADER}").load("${part}");\n`);
  put(`${name}.js`, entryOf(part, exports));
}
putFile(join(dist, NOTICES), noticesOf(root, [...Object.keys(metafile.inputs), ...(await buildUi(root))]));
putFile(join(dist, IGNORE), ["*.map", ".*", ...before.filter((name) => !made.includes(name))].join("\n"));
putFile(join(dist, STAMP), made.join("\n"));
const kept = new Set([...made, ...before, STAMP, NOTICES, ...OTHERS]);
for (const name of readdirSync(dist)) if (!kept.has(name) && !name.startsWith(".")) rmSync(join(dist, name), { recursive: true, force: true });

/** Gives the names of the files that it made. */
function compile(parts) {
  const steady = ["--hash-seed=1", "--min-semi-space-size=64", "--max-semi-space-size=64"];
  execFileSync(process.execPath, [...steady, join(root, "scripts", "compile.mjs"), ...parts.toSorted()]);
  return parts.map((name) => `${name}.v8`);
}
