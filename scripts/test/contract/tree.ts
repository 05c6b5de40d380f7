// Puts this build into a copy of the previous release, so that the release's tests run against it.
import {
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";

/** The modules that the released tests get from this build. */
export const CURRENT_MODULES = [
  "src/index.ts",
  "src/client.ts",
  "src/cli/main.ts",
  // Tests intercept the requests of the CLI and the library through these classes.
  "src/api/client/index.ts",
  "src/cli/advising-client.ts",
  "src/lib/util/errors.ts",
];

/**
 * Replaces the program, the library and the CLI in `tree` with those of the built checkout `root`.
 * Each file in `src` becomes a link. Imports are resolved from a link's target, so the code of one
 * version never imports that of the other.
 */
export function installCurrentBuild(tree: string, root: string): void {
  const released = join(tree, "released-src");
  renameSync(join(tree, "src"), released);
  for (const name of readdirSync(released, { recursive: true, encoding: "utf8" })) {
    if (!name.endsWith(".ts")) continue;
    const path = `src/${name}`;
    const target = CURRENT_MODULES.includes(path) ? join(root, path) : join(released, name);
    mkdirSync(dirname(join(tree, path)), { recursive: true });
    symlinkSync(target, join(tree, path));
  }
  for (const name of ["bin", "dist"]) {
    rmSync(join(tree, name), { recursive: true, force: true });
    cpSync(join(root, name), join(tree, name), { recursive: true });
  }
  symlinkSync(join(root, "node_modules"), join(tree, "node_modules"));
  // An npm script would otherwise install the release's packages, and build its program.
  const { scripts } = JSON.parse(readFileSync(join(tree, "package.json"), "utf8"));
  writeFileSync(join(tree, scripts.prestart.replace("node ", "")), "");
}
