import { createRequire } from "node:module";
import { compileFunction } from "node:vm";
import { build, type Plugin } from "esbuild";

export interface EditedFile {
  readonly path: string;
  readonly contents: string;
}

const requirePackage = createRequire(import.meta.url);

/** Loads a fresh copy of a module. `edited` replaces one source file, and `simulated` packages. */
export async function loadEditedModule<Exports>(
  entry: string,
  edited: EditedFile | undefined,
  simulated: Readonly<Record<string, object>> = {},
): Promise<Exports> {
  const edit: Plugin = {
    name: "edit",
    setup: ({ onLoad }) =>
      onLoad({ filter: /\.ts$/ }, ({ path }) =>
        path === edited?.path ? { contents: edited.contents, loader: "ts" } : undefined,
      ),
  };
  const { outputFiles } = await build({
    entryPoints: [entry],
    bundle: true,
    write: false,
    format: "cjs",
    platform: "node",
    target: "node20",
    packages: "external",
    supported: { "dynamic-import": false },
    define: { "import.meta.url": JSON.stringify(import.meta.url) },
    plugins: [edit],
    logLevel: "error",
  });
  const module = { exports: {} };
  const evaluate = compileFunction(outputFiles[0]?.text ?? "", ["module", "require"]);
  evaluate(module, (name: string) => simulated[name] ?? requirePackage(name));
  return module.exports as Exports;
}
