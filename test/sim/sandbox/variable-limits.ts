import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { Plugin } from "esbuild";
import { SMALL_LIMITS } from "../small-limits.ts";

const REGISTRY = "test/sim/small-limits.ts";

/** Turns the constants of `SMALL_LIMITS` into variables. Throws if one no longer exists. */
export function makeLimitsVariable(root: string): Plugin {
  const sources = new Map<string, string>();
  const header = `import { registerLimit } from ${JSON.stringify(join(root, REGISTRY))};`;
  for (const [path, limits] of Object.values(SMALL_LIMITS).flatMap(Object.entries)) {
    const file = join(root, "src", path);
    let source = sources.get(file) ?? header + readFileSync(file, "utf8");
    for (const name of Object.keys(limits)) {
      const declaration = new RegExp(`\\bconst ${name}\\b`);
      if (!declaration.test(source))
        throw new Error(`src/${path} no longer defines ${name}. Update ${REGISTRY}`);
      source = source.replace(declaration, `let ${name}`);
      source += `registerLimit("${path} ${name}", ${name}, (value) => { ${name} = value; });\n`;
    }
    sources.set(file, source);
  }
  const paths = Object.values(SMALL_LIMITS).flatMap(Object.keys);
  return {
    name: "variable-limits",
    setup({ onLoad }) {
      onLoad({ filter: new RegExp(`(${paths.join("|")})$`) }, ({ path }) => {
        const contents = sources.get(path);
        return contents === undefined ? undefined : { contents, loader: "ts" };
      });
    },
  };
}
