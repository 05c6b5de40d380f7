// Builds the web UI into dist/ui as a script, a stylesheet and chunks that load on demand, all with
// content-hashed names. Fails if they exceed the size budget.
import { existsSync, readdirSync, rmSync } from "node:fs";
import { basename, join } from "node:path";
import { gzipSync } from "node:zlib";
import { build } from "esbuild";
import { putFile } from "./put-file.mjs";

/** Maximum compressed size of the files that every page loads, in bytes. */
const INITIAL_BUDGET = 125_000;
/** Maximum compressed size of all files, including the editor and the terminal, in bytes. */
const TOTAL_BUDGET = 450_000;

export async function buildUi(root) {
  const { outputFiles, metafile } = await build({
    absWorkingDir: root,
    entryPoints: ["src/ui/main.tsx", "src/ui/main.css"],
    outdir: "dist/ui",
    entryNames: "[name]-[hash]",
    chunkNames: "chunk-[hash]",
    bundle: true,
    splitting: true,
    minify: true,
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
