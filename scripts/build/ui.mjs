// Builds the web UI into dist/ui as a script, a stylesheet and chunks that load on demand, all with
// content-hashed names. Fails if they exceed the size budget.
import { existsSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { basename, join } from "node:path";
import { gzipSync } from "node:zlib";
import { build } from "esbuild";
import { putFile } from "./put-file.mjs";

/** Maximum compressed size of the files that every page loads, in bytes. */
const INITIAL_BUDGET = 125_000;
/** Maximum compressed size of all files, including the editor and the terminal, in bytes. */
const TOTAL_BUDGET = 450_000;

/**
 * The content security policy forbids `<style>` elements and `style` attributes, and xterm.js has no
 * option to avoid them. These replacements set the same styles through the CSS object model.
 */
const XTERM_REPLACEMENTS = [
  ['.createElement("style")', '.createElement("adopted-style")'],
  ['.setAttribute("style",', ".style.cssText=("],
];
const xtermWithoutInlineStyles = {
  name: "xterm-without-inline-styles",
  setup(builder) {
    builder.onLoad({ filter: /@xterm\/xterm\/lib\/xterm\.m?js$/ }, ({ path }) => {
      let contents = readFileSync(path, "utf8");
      for (const [before, after] of XTERM_REPLACEMENTS) {
        if (!contents.includes(before)) throw new Error(`xterm.js no longer contains ${before}`);
        contents = contents.replaceAll(before, after);
      }
      return { contents };
    });
  },
};

export async function buildUi(root) {
  const { outputFiles, metafile } = await build({
    absWorkingDir: root,
    entryPoints: ["src/ui/main.tsx", "src/ui/main.css"],
    outdir: "dist/ui",
    entryNames: "[name]-[hash]",
    chunkNames: "chunk-[hash]",
    plugins: [xtermWithoutInlineStyles],
    bundle: true,
    splitting: true,
    minify: true,
    // The default escapes each letter of the translations.
    charset: "utf8",
    format: "esm",
    target: "es2023",
    jsx: "automatic",
    jsxImportSource: "preact",
    logLevel: "warning",
    metafile: true,
    write: false,
  });
  const initial = listInitialFiles(metafile.outputs);
  const initialFiles = outputFiles.filter(({ path }) => initial.has(basename(path)));
  checkSize("The first page of the web UI", initialFiles, INITIAL_BUDGET);
  checkSize("The web UI", outputFiles, TOTAL_BUDGET);
  const directory = join(root, "dist", "ui");
  const created = new Set(outputFiles.map(({ path }) => basename(path)));
  for (const { path, contents } of outputFiles) putFile(join(directory, basename(path)), contents);
  if (existsSync(directory))
    for (const name of readdirSync(directory))
      if (!created.has(name)) rmSync(join(directory, name), { force: true });
  return Object.keys(metafile.inputs);
}

/** Returns the names of the entry points and of the chunks that they import statically. */
function listInitialFiles(outputs) {
  const paths = new Set(Object.keys(outputs).filter((path) => basename(path).startsWith("main-")));
  for (const path of paths)
    for (const imported of outputs[path].imports)
      if (imported.kind === "import-statement") paths.add(imported.path);
  return new Set([...paths].map((path) => basename(path)));
}

function checkSize(subject, files, budget) {
  const size = files.reduce((sum, { contents }) => sum + gzipSync(contents).length, 0);
  if (size > budget)
    throw new Error(`${subject} is ${size} bytes compressed, which exceeds the limit of ${budget}`);
}
