// Builds the web pages into dist/ui: one script and one style, with names that change with their
// content. Refuses to when the script grows past its budget.
import { existsSync, readdirSync, rmSync } from "node:fs";
import { basename, join } from "node:path";
import { gzipSync } from "node:zlib";
import { build } from "esbuild";
import { putFile } from "./put-file.mjs";

/**
 * What the first page may weigh on its way, in bytes: people open it on telephones, and on bad
 * days.
 */
const BUDGET = 60_000;

export async function buildUi(root) {
  const { outputFiles, metafile } = await build({
    absWorkingDir: root,
    entryPoints: ["src/ui/main.tsx", "src/ui/main.css"],
    outdir: "dist/ui",
    entryNames: "[name]-[hash]",
    bundle: true,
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
    throw new Error(`The web pages weigh ${size} bytes compressed, ${BUDGET} are allowed`);
  const folder = join(root, "dist", "ui");
  const made = new Set(outputFiles.map(({ path }) => basename(path)));
  for (const { path, contents } of outputFiles) putFile(join(folder, basename(path)), contents);
  if (existsSync(folder))
    for (const name of readdirSync(folder))
      if (!made.has(name)) rmSync(join(folder, name), { force: true });
  return Object.keys(metafile.inputs);
}
