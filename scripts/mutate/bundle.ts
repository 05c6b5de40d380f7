import { readFileSync } from "node:fs";
import { join, relative } from "node:path";
import { build, type PluginBuild } from "esbuild";
import { inlineImportMeta } from "../test/bundle.ts";
import { instrument, type Mutant } from "./mutants.ts";

const TEST_API = join(import.meta.dirname, "test-api.ts");
const WORKER = join(import.meta.dirname, "worker.ts");

export interface BundleOptions {
  /** The directory that the paths of tests and mutants are relative to. */
  readonly root: string;
  readonly tests: readonly string[];
  readonly mutants: readonly Mutant[];
  readonly outfile: string;
}

/** Writes one program that contains the tests, the worker, and every mutant behind a switch. */
export async function writeBundle({ root, tests, mutants, outfile }: BundleOptions): Promise<void> {
  const imports = tests.map((file) => `await import(${JSON.stringify(join(root, file))});`);
  const contents = `import { serve } from ${JSON.stringify(WORKER)};
    serve(${mutants.length}, async () => { ${imports.join("\n")} });`;
  const mutatedFiles = new Set(mutants.map(({ file }) => file));

  const setup = (plugin: PluginBuild): void => {
    plugin.onResolve({ filter: /^node:test$/ }, ({ importer }) =>
      importer === TEST_API ? { external: true } : { path: TEST_API },
    );
    plugin.onLoad({ filter: /\.ts$/ }, ({ path }) => {
      const file = relative(root, path);
      const text = readFileSync(path, "utf8");
      const code = mutatedFiles.has(file) ? instrument(file, text, mutants) : text;
      return { contents: inlineImportMeta(code, path), loader: "ts" };
    });
  };
  await build({
    stdin: { contents, resolveDir: root },
    outfile,
    bundle: true,
    packages: "external",
    platform: "node",
    format: "esm",
    target: "node20",
    logLevel: "error",
    plugins: [{ name: "mutants", setup }],
  });
}
