// Packs the client-only package. Usage: npm run pack:client [-- FOLDER]
//
// Writes kvorum-client-VERSION.tgz to FOLDER (default `release`), and prints its path.
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";
import { writeDeclarations } from "./declarations.mjs";
import { directImports } from "./direct-imports.mjs";
import { noticesOf } from "./notices.mjs";
import { getNpmCommand } from "./portability.mjs";
import { describePackages, formatSbom, SBOM } from "./sbom.mjs";

const root = join(fileURLToPath(import.meta.url), "../../..");
const readSource = (name) => readFileSync(join(root, name), "utf8");
const main = JSON.parse(readSource("package.json"));
const manifest = {
  name: "kvorum-client",
  version: main.version,
  description: "A typed client for Kvorum's keys, locks and service discovery",
  license: main.license,
  private: main.private,
  type: "module",
  engines: main.engines,
  // For TypeScript's `node10` resolution, which ignores `exports`.
  main: "./client.cjs",
  types: "./types/client.d.ts",
  exports: {
    ".": {
      // Node itself can `require` the ES module, so a program gets one copy of the error classes.
      require: {
        types: "./types/client.d.ts",
        "module-sync": "./client.js",
        default: "./client.cjs",
      },
      default: { types: "./client.d.ts", default: "./client.js" },
    },
    "./package.json": "./package.json",
  },
};

const target = resolve(process.argv[2] ?? join(root, "release"));
const work = mkdtempSync(join(tmpdir(), "kvorum-client-"));
try {
  const options = {
    absWorkingDir: root,
    entryPoints: ["src/client.ts"],
    outdir: work,
    bundle: true,
    platform: "node",
    target: "node20",
    plugins: [directImports()],
    minifySyntax: true,
    minifyWhitespace: true,
    lineLimit: 120,
    logLevel: "warning",
  };
  const { metafile } = await build({ ...options, format: "esm", splitting: true, metafile: true });
  await build({
    ...options,
    format: "cjs",
    outExtension: { ".js": ".cjs" },
    // Jest supports `import()` only with an experimental flag.
    supported: { "dynamic-import": false },
  });
  const inputs = Object.values(metafile.outputs).flatMap((output) => Object.keys(output.inputs));
  writeDeclarations("client.ts", join(work, "types"));
  // An ES module can import CommonJS declarations in every module mode, but not the reverse.
  writeFileSync(join(work, "types/package.json"), '{ "type": "commonjs" }\n');
  writeFileSync(join(work, "client.d.ts"), 'export * from "./types/client.js";\n');
  writeFileSync(join(work, "LICENSE"), noticesOf(root, inputs, [readSource("LICENSE")]));
  writeFileSync(join(work, SBOM), formatSbom(manifest, describePackages(root, inputs)));
  writeFileSync(join(work, "README.md"), readSource("packaging/client/README.md"));
  writeFileSync(join(work, "package.json"), JSON.stringify(manifest, undefined, 2));
  mkdirSync(target, { recursive: true });
  const pack = ["pack", "--silent", "--offline", "--pack-destination", target];
  const name = execFileSync(...getNpmCommand(pack), { cwd: work, encoding: "utf8" }).trim();
  console.log(join(target, name));
} finally {
  rmSync(work, { recursive: true, force: true });
}
