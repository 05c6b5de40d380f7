// Bundles the unit tests. Loading thousands of source files through tsx would take each process
// several seconds, and the code that tsx emits to keep function names slows down every closure.
import { readFileSync } from "node:fs";
import { isBuiltin, SourceMap } from "node:module";
import { dirname, join, resolve } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { build, type Plugin } from "esbuild";
import type { Job } from "./jobs.ts";

const TEST_API = join(import.meta.dirname, "test-api.ts");

/** Matches `import.meta.url` and its siblings, unless they start a string. */
const IMPORT_META = /(?<!")import\.meta(?=\.(url|dirname|filename)\b)/g;
const BUNDLE_LOCATION = /(file:\/\/\S+\.bundle\.mjs):(\d+):(\d+)/g;

export function getBundlePath(directory: string, job: Job): string {
  return join(directory, `${job.name}.bundle.mjs`);
}

/**
 * Writes one module for each job to `directory`, and the chunks that they share. Returns the
 * absolute paths of the bundled TypeScript files.
 */
export async function writeBundles(
  root: string,
  jobs: readonly Job[],
  directory: string,
): Promise<ReadonlySet<string>> {
  const sources = new Set<string>();
  await build({
    absWorkingDir: root,
    entryPoints: jobs.map(({ name }) => ({ in: `job:${name}`, out: name })),
    outdir: directory,
    outExtension: { ".js": ".bundle.mjs" },
    bundle: true,
    splitting: true,
    // Test files are imported for their side effects, which package.json does not declare.
    ignoreAnnotations: true,
    platform: "node",
    format: "esm",
    target: "node20",
    sourcemap: "external",
    sourcesContent: false,
    logLevel: "error",
    plugins: [createPlugin(root, jobs, sources)],
  });
  return sources;
}

/** Replaces the bundle locations in a stack trace with source locations. */
export function mapLocations(text: string): string {
  const maps = new Map<string, SourceMap>();
  return text.replace(BUNDLE_LOCATION, (location, url: string, line: string, column: string) => {
    const path = fileURLToPath(url);
    const map = maps.get(path) ?? new SourceMap(JSON.parse(readFileSync(`${path}.map`, "utf8")));
    maps.set(path, map);
    const origin = map.findOrigin(Number(line), Number(column));
    if (!("fileName" in origin)) return location;
    return `${resolve(dirname(path), origin.fileName)}:${origin.lineNumber}:${origin.columnNumber}`;
  });
}

/** Lets bundled code find fixtures and programs relative to its source file at `path`. */
export function inlineImportMeta(source: string, path: string): string {
  const meta = { url: pathToFileURL(path), dirname: dirname(path), filename: path };
  return source.replace(IMPORT_META, () => `(${JSON.stringify(meta)})`);
}

function createPlugin(root: string, jobs: readonly Job[], sources: Set<string>): Plugin {
  return {
    name: "tests",
    setup({ onResolve, onLoad }) {
      onResolve({ filter: /^job:/ }, ({ path }) => ({ path, namespace: "job" }));
      onLoad({ filter: /^job:/, namespace: "job" }, ({ path }) => {
        const job = jobs.find(({ name }) => path === `job:${name}`);
        const files = job?.files.map((file) => resolve(root, file)) ?? [];
        const imports = files.map((file) => `import ${JSON.stringify(file)};`);
        return { contents: imports.join("\n"), resolveDir: root };
      });
      onResolve({ filter: /^node:test$/ }, ({ importer }) =>
        importer === TEST_API ? { external: true } : { path: TEST_API },
      );
      // Packages are imported by their real path. Through a symbolic link to node_modules, Node can
      // load a CommonJS package twice, and return an empty copy.
      onResolve({ filter: /^[^./]/ }, ({ path }) => {
        const url = isBuiltin(path) ? path : import.meta.resolve(path);
        return url.endsWith(".ts") ? undefined : { path: url, external: true };
      });
      onLoad({ filter: /\.ts$/ }, ({ path }) => {
        sources.add(path);
        const source = readFileSync(path, "utf8");
        if (!source.includes("import.meta")) return undefined;
        return { contents: inlineImportMeta(source, path), loader: "ts" };
      });
    },
  };
}
