// Compiles test files for one run of them, with all that they import, and leaves the results below `folder`, in the same places: a process that looks up and compiles
// hundreds of modules one by one spends more time on that than on most tests.
import { readFileSync } from "node:fs";
import { dirname } from "node:path";
import { pathToFileURL } from "node:url";
import { build } from "esbuild";

/** Packages with native parts, and such as look for files of their own. */
const EXTERNAL = ["level", "koffi", "msgpackr-extract", "esbuild", "playwright-core", "axe-core", "typescript"];

export async function buildTests(root, files, folder) {
  await build({
    absWorkingDir: root,
    entryPoints: files,
    outdir: folder,
    outbase: root,
    outExtension: { ".js": ".mjs" },
    bundle: true,
    splitting: true,
    format: "esm",
    platform: "node",
    target: "node20",
    keepNames: true,
    sourcemap: true,
    sourcesContent: false,
    external: EXTERNAL,
    // packages that still call `require` find it
    banner: { js: 'import { createRequire as requireFrom } from "node:module"; const require = requireFrom(import.meta.url);' },
    plugins: [{ name: "places", setup: keepPlaces }],
    logLevel: "warning",
  });
}

/** Sources look for files beside them, wherever they were compiled to. */
function keepPlaces({ onLoad }) {
  onLoad({ filter: /\.ts$/ }, ({ path }) => {
    const text = readFileSync(path, "utf8");
    if (path.includes("node_modules") || !text.includes("import.meta.")) return undefined;
    const contents = text
      .replaceAll("import.meta.url", JSON.stringify(pathToFileURL(path).href))
      .replaceAll("import.meta.dirname", JSON.stringify(dirname(path)))
      .replaceAll("import.meta.filename", JSON.stringify(path));
    return { contents, loader: "ts" };
  });
}
