import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { Plugin } from "esbuild";
import { SMALL_LIMITS } from "../small-limits.ts";

const REGISTRY = "test/sim/small-limits.ts";

/** Turns the constants of `SMALL_LIMITS` into variables, and lists those that do not exist. */
export function rewriteLimits(root: string): { sources: Map<string, string>; missing: string[] } {
  const sources = new Map<string, string>();
  const missing: string[] = [];
  const header = `import { registerLimit } from ${JSON.stringify(join(root, REGISTRY))};`;
  for (const [path, limits] of Object.values(SMALL_LIMITS).flatMap(Object.entries)) {
    const file = join(root, "src", path);
    let source = sources.get(file) ?? (existsSync(file) ? header + readFileSync(file, "utf8") : "");
    for (const name of Object.keys(limits)) {
      const id = `${path} ${name}`;
      const edited = source.replace(new RegExp(`\\bconst ${name}\\b`), `let ${name}`);
      if (edited === source) missing.push(id);
      else source = `${edited}registerLimit("${id}", ${name}, (value) => { ${name} = value; });\n`;
    }
    sources.set(file, source);
  }
  return { sources, missing };
}

export function makeLimitsVariable(root: string): Plugin {
  const { sources } = rewriteLimits(root);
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
