// Bundles and runs the simulated agents. Without bundling, the simulated agents would use more CPU
// than real agents and slow down the servers on the same machine.
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { build, stop } from "esbuild";
import { putFile } from "../../build/put-file.mjs";

const outfile = join(
  import.meta.dirname,
  "..",
  "..",
  "..",
  "node_modules",
  ".cache",
  "kvorum-simulated-agents.mjs",
);
const { outputFiles } = await build({
  entryPoints: [join(import.meta.dirname, "main.ts")],
  bundle: true,
  packages: "external",
  format: "esm",
  platform: "node",
  target: "node20",
  write: false,
});
await stop();
putFile(outfile, outputFiles[0].text);
await import(pathToFileURL(outfile).href);
