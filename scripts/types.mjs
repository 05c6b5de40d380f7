// Checks the types incrementally with TypeScript 7, and passes its arguments on to the compiler.
// The package `typescript` is version 6, whose API ts-node, the build and some tests need. Both
// packages provide a command `tsc`, so this script runs the compiler by its path.
import { spawnSync } from "node:child_process";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

const PROJECTS = { main: "tsconfig.json", ui: "src/ui/tsconfig.json" };

const root = dirname(import.meta.dirname);
const compiler = fileURLToPath(
  new URL("bin/tsc", import.meta.resolve("typescript-7/package.json")),
);

for (const [name, project] of Object.entries(PROJECTS)) {
  const cache = join("node_modules", ".cache", `${name}.tsbuildinfo`);
  const flags = ["--project", project, "--noEmit", "--incremental", "--tsBuildInfoFile", cache];
  const { status } = spawnSync(process.execPath, [compiler, ...flags, ...process.argv.slice(2)], {
    cwd: root,
    stdio: "inherit",
  });
  if (status !== 0) process.exitCode = 1;
}
