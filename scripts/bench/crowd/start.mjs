// Bundles the simulated agents as the build bundles the program, and runs them. Loaded module by
// module they cost more than real agents do, and the servers share their processors.
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { build, stop } from "esbuild";
import { putFile } from "../../put-file.mjs";

const outfile = join(
  import.meta.dirname,
  "..",
  "..",
  "..",
  "node_modules",
  ".cache",
  "kvorum-crowd.mjs",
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
