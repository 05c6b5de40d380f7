// Builds the web UI into dist/ui as a script, a stylesheet and chunks that load on demand, all with
// content-hashed names. Fails if they exceed the size budget.
import { existsSync, readdirSync, rmSync } from "node:fs";
import { basename, join } from "node:path";
import { gzipSync } from "node:zlib";
import { build } from "esbuild";
import { putFile } from "./put-file.mjs";

/** Maximum compressed size of all files in bytes, so that the UI loads on slow connections. */
const BUDGET = 100_000;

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
  const size = outputFiles.reduce((sum, { contents }) => sum + gzipSync(contents).length, 0);
  if (size > BUDGET)
    throw new Error(`The web UI is ${size} bytes compressed, which exceeds the limit of ${BUDGET}`);
  const directory = join(root, "dist", "ui");
  const created = new Set(outputFiles.map(({ path }) => basename(path)));
  for (const { path, contents } of outputFiles) putFile(join(directory, basename(path)), contents);
  if (existsSync(directory))
    for (const name of readdirSync(directory))
      if (!created.has(name)) rmSync(join(directory, name), { force: true });
  return Object.keys(metafile.inputs);
}
