import { createRequire } from "node:module";
import { join } from "node:path";
import { compileFunction } from "node:vm";
import { build, type Plugin } from "esbuild";
import { createLevelModule } from "./level/database.ts";
import { MountTable } from "./mounts.ts";
import { createFsPromises, SYNCHRONOUS_FS } from "./node-fs.ts";
import type * as Exports from "./storage-modules.ts";

export type StorageModules = typeof Exports & { readonly mounts: MountTable };

const requirePackage = createRequire(import.meta.url);

/**
 * Loads only the product's file system and storage on simulated disks, which is much faster than
 * the whole sandbox. `edited` replaces the source of one file.
 */
export async function loadStorageModules(edited?: {
  readonly path: string;
  readonly contents: string;
}): Promise<StorageModules> {
  const edit: Plugin = {
    name: "edit",
    setup: ({ onLoad }) =>
      onLoad({ filter: /\.ts$/ }, ({ path }) =>
        path === edited?.path ? { contents: edited.contents, loader: "ts" } : undefined,
      ),
  };
  const { outputFiles } = await build({
    entryPoints: [join(import.meta.dirname, "storage-modules.ts")],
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
  const mounts = new MountTable();
  const simulated: Readonly<Record<string, object>> = {
    "node:fs": SYNCHRONOUS_FS,
    "node:fs/promises": createFsPromises(mounts),
    level: createLevelModule(mounts),
  };
  const module = { exports: {} };
  const evaluate = compileFunction(outputFiles[0]?.text ?? "", ["module", "require"]);
  evaluate(module, (name: string) => simulated[name] ?? requirePackage(name));
  return { ...(module.exports as typeof Exports), mounts };
}
