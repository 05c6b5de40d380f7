// Bundles and runs the `main.ts` of the directory that the argument names. Without bundling, simulated
// agents would use more CPU than real agents and slow down the servers on the same machine.
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { build, stop } from "esbuild";
import { putFile } from "../build/put-file.mjs";

const shareRowHashes = {
  name: "share-row-hashes",
  setup({ onResolve }) {
    const path = join(import.meta.dirname, "fleet", "shared-hashes.ts");
    onResolve({ filter: /lib\/platform\/index\.ts$/ }, ({ importer }) =>
      importer.endsWith("held-list.ts") ? { path } : undefined,
    );
  },
};

const name = process.argv[2];
const outfile = join(import.meta.dirname, "../../node_modules/.cache", `kvorum-${name}.mjs`);
const { outputFiles } = await build({
  entryPoints: [join(import.meta.dirname, name, "main.ts")],
  bundle: true,
  packages: "external",
  format: "esm",
  platform: "node",
  target: "node20",
  plugins: name === "fleet" ? [shareRowHashes] : [],
  write: false,
});
await stop();
putFile(outfile, outputFiles[0].text);
await import(pathToFileURL(outfile).href);
